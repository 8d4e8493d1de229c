#!/usr/bin/env bash
# Logins through nginx: basic auth, single sign-on, sub-paths and round-robin over two hosts.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
PATH=$PATH:/usr/sbin:${GOV_DEBIANS:-/var/cache/govfs-debian}/services/usr/sbin
need curl jq nginx
patient_up 2
chmod 755 "$tmp"
one=$(cluster web 1 | cut -d/ -f3)
two=$(cluster web 2 | cut -d/ -f3)
add_account ann 5001 --operator
add_account bob 5002 --read-only
install -d -o 5001 "$(host 1)/config/ann"
proxy_token=$(gov token --state "$(state 1)" create sso --proxy)

printf '%s:{PLAIN}pw\n' ann bob eve > "$tmp/users"
cat > "$tmp/nginx.conf" << END
daemon off; master_process off; pid $tmp/nginx.pid; events {}
http {
    access_log off;
    $(printf "%s_temp_path $tmp/nginx;" client_body proxy fastcgi uwsgi scgi)
    upstream govfs { server $one; server $two; }
    server {
        listen unix:$tmp/nginx.sock;
        auth_basic govfs;
        auth_basic_user_file $tmp/users;
        location /a/ { proxy_pass http://govfs/; }
        location /b/ { proxy_pass http://govfs/; }
        location /sso/ {
            proxy_pass http://govfs/;
            proxy_set_header X-Govfs-Proxy-Token $proxy_token;
            proxy_set_header X-Govfs-User \$remote_user;
        }
    }
}
END
nginx -e "$tmp/nginx.log" -c "$tmp/nginx.conf" &
nginx=$!
wait_for 30 test -S "$tmp/nginx.sock"

get() { curl -q --noproxy '*' -s --max-time 120 "$@"; }
# via PREFIX ROUTE [OPTION...]: as a browser with one cookie jar.
via() {
	get --unix-socket "$tmp/nginx.sock" -u ann:pw -b "$tmp/jar" -c "$tmp/jar" "${@:3}" \
	    "http://localhost/$1/api/v1/$2"
}
outcome() { jq -r '.code // .person // .ok'; }
log_in() {
	via "$1" login -d "{\"account\":\"$2\",\"password\":\"$2-password\",\"cookie\":true}" |
	    jq -r '"X-Govfs-CSRF: " + .csrf'
}
on_both() { echo "$(via "$@" | outcome) $(via "$@" | outcome)"; }

ann=$(log_in a ann)
bob=$(log_in b bob)
is "$(on_both a whoami -H "$ann")" "ann ann" "a login works behind basic auth, on both hosts"
is "$(on_both b whoami -H "$bob")" "bob bob" "another sub-path keeps its own login"
is "$(grep -c '^#HttpOnly_' "$tmp/jar")" 2 "scripts cannot read the cookies"
is "$(via a whoami | outcome)" unauthenticated "the cookie alone is no login"
is "$(get -H "$ann" "http://$one/api/v1/whoami" | outcome)" unauthenticated \
    "the CSRF value alone is no login"
is "$(via a whoami -H "$bob" -o /dev/null -w '%{http_code}')" 403 \
    "a refusal does not make the browser forget the proxy's password"
cookie=$(awk '$3 ~ "^/a/" { print $6 "=" $7 }' "$tmp/jar")
direct() { get -H 'Cookie: a=1' -H "Cookie: b=2; $cookie" -H "$ann" "$@" | outcome; }
is "$(direct --http2-prior-knowledge "http://$two/api/v1/whoami")" ann \
    "the cookie is found among others, in HTTP/2"

condition='If-None-Match: *'
for n in 1 2 3 4; do
	condition="If-Match: $(via a files/config/ann/n -H "$ann" -H "$condition" -X PUT -d "$n" \
	    -i | tr -d '\r' | sed -n 's/^etag: //Ip')"
done
is "$(via a 'files/config/ann/n?sync=true' -H "$ann")" 4 "U1: ETags are valid across hosts"
token=$(via a tokens -H "$ann" -d '{"name":"ci"}' | jq -r .token)
is "$(on_both a whoami -H "X-Govfs-Token: $token")" "ann ann" "API tokens work beside basic auth"
is "$(via b hosts/h2/drain -H "$bob" -X POST | outcome)" operator_only "a viewer cannot drain"
for action in drain:drained undrain:; do
	via a "hosts/h2/${action%:*}" -H "$ann" -X POST > /dev/null
	is "$(via a 'hosts?sync=true' -H "$ann" | grep -o drained | uniq)" "${action#*:}" \
	    "an operator can ${action%:*} a host"
done

via a logout -H "$ann" -X POST > /dev/null
sync_host "$(host 1)"
sync_host "$(host 2)"
is "$(direct "http://$one/api/v1/whoami") $(direct "http://$two/api/v1/whoami")" \
    "unauthenticated unauthenticated" "U3: logout ends the login on every host"

is "$(on_both sso whoami -u bob:pw -H 'X-Govfs-User: ann')" "bob bob" \
    "single sign-on takes the user from the proxy"
is "$(via sso whoami -u eve:pw | outcome)" unauthenticated "that user needs an account"
is "$(via a whoami -H 'X-Govfs-User: bob' -H "X-Govfs-Proxy-Token: $token" | outcome)" \
    unauthenticated "an ordinary token cannot name a user"
is "$(via sso files/config/ann/n -X DELETE | outcome)" not_permitted \
    "a single sign-on write needs the CSRF header"
via sso files/config/ann/n -X DELETE -H 'X-Govfs-CSRF: 1' > /dev/null
is "$(via sso 'history?path=config/ann&sync=true' | jq -c '.changes[0] | [.user, .names[0].is]')" \
    '["ann",null]' "with the header, history names the user"
gov account --state "$(state 1)" suspend bob > /dev/null
sync_host "$(host 2)"
is "$(via sso whoami -u bob:pw | jq -r .cause)" \
    "bob has a suspended account; ask an administrator for access" "a suspended user is told why"
like "$(via a whoami -H 'X-Govfs-User: bob' -H "X-Govfs-Proxy-Token: $token" | jq -r .cause)" \
    'the token is unknown*' "an ordinary token does not learn of the suspension"
gov account --state "$(state 1)" resume bob > /dev/null

attempt() {
	get -o /dev/null -w '%{http_code} ' -H "X-Forwarded-For: $1" "http://$one/api/v1/login" \
	    -d "{\"account\":\"bob\",\"password\":\"$2\"}"
}
like "$(for n in {1..12}; do attempt 192.0.2.1 wrong; done)" "401 *429*" "failed logins are limited"
is "$(attempt 192.0.2.2 bob-password)" "200 " "other clients of the proxy can still log in"
kill "$nginx"
done_testing
