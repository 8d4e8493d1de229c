#!/usr/bin/env bash
# etcd clients that authenticate with a password or a certificate.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need etcdctl jq curl openssl
patient_up 1
space=$(host 1)/etcd
restart_with() { # SETTING...
	etcd_kill 1
	sed -i '/^etcd_auth/d' "$DIR/1/govfs.conf"
	printf '%s\n' "$@" >> "$DIR/1/govfs.conf"
	etcd_up
}
denied() { like "$("${@:2}" 2>&1)" '*etcdserver: permission denied*' "E6: $1"; }
account() { gov account --state "$(state 1)" "$@" > /dev/null; }

etcd_up
ok "a password is ignored while logins are not required" \
    put --user any:thing /secret/key s 2> /dev/null
put /app/key v
chmod 711 "$space"
chmod 700 "$space/secret"
chown -R 4001 "$space/app"
account add app --uid 4001 <<< app-password
restart_with 'etcd_auth = password'

like "$(value /app/key 2>&1)" '*user name is empty*' "E6: a login is required on loopback too"
like "$(curl -s -d '{"create_request":{}}' "$ENDPOINTS/v3/watch")" '*user name is empty*' \
    "E6: also for a stream"
like "$(curl -s -H 'Authorization: wrong' -d '{"key":"YQ=="}' "$ENDPOINTS/v3/kv/range")" \
    '*invalid auth token*' "E6: an unknown token is refused"
export ETCDCTL_USER=app:app-password
ok "an account writes in its directory" put /app/new n
is "$(value --prefix /app/ | xargs)" 'v n' "and reads there"
like "$(gov log "$space/app/new")" '* app*' "history names the account"
ok "it can use leases and locks" etcdctl lock --ttl 600 /app/lock true
denied "it cannot write elsewhere" put /secret/key x
denied "it cannot delete elsewhere" etcdctl del --prefix /secret/
denied "it cannot read a private key" value /secret/key
denied "it cannot learn that a private key is missing" value /secret/none
denied "it cannot read a range with a private key" value --prefix /
denied "it cannot compare a private key" etcdctl txn <<< $'value("/secret/key") = "s"\n\n\n'
denied "it cannot watch a private key" etcdctl watch /secret/key
old=$(field mod_revision /app/new)
rm -r "$space/secret"
denied "it cannot read a deleted private key" value --rev "$old" /secret/key
like "$(etcdctl watch --rev "$old" --prev-kv /secret/key 2>&1)" '*watch is canceled by the server' \
    "E6: it cannot replay that key's events"

token=$(curl -s -d '{"name":"app","password":"app-password"}' "$ENDPOINTS/v3/auth/authenticate" |
    jq -r .token)
restart_with 'etcd_auth = password'
curl -sN -H "Authorization: $token" -d '{"create_request":{"key":"L2FwcC9rZXk="}}' \
    "$ENDPOINTS/v3/watch" > "$tmp/watch" &
ok "a new gateway accepts the token" wait_for 5 grep -q created "$tmp/watch"
like "$(ETCDCTL_USER=app:wrong value /app/key 2>&1)" '*authentication failed*' \
    "E6: a wrong password is refused"
log_in() { curl -s -d "{\"name\":\"app\",\"password\":\"$1\"}" "$ENDPOINTS/v3/auth/authenticate"; }
for _ in {1..7}; do log_in outdated; done > /dev/null
like "$(log_in app-password)" '*"token"*' "one outdated password does not lock out the correct one"
is "$(metric 1 govfs_failed_logins)" 8 "failed logins are counted"
logins() { gov token --state "$(state 1)" logins --json | jq -s 'map(.expires_s) | max'; }
is_extended() { [ "$(logins)" -gt $((expires + 3600)) ]; }
expires=$(logins)
fault 1 wall_jump_s 7200
ok "a login that is in use is extended" wait_for 10 is_extended
for i in {1..5}; do log_in "guess-$i"; done > /dev/null
like "$(log_in guess-6)" '*too many requests*' \
    "different guesses are limited, and the error says so"
account remove app
ok "E6: removing the account ends its watch" wait_for 5 grep -q revoked "$tmp/watch"
like "$(cat "$tmp/watch")" '*"grpc_code":14*etcdserver: permission denied*' \
    "with the status and the words after which jetcd logs in again"
account add away --uid 4001 <<< away-password
etcdctl_away() { ETCDCTL_USER=away:away-password etcdctl "$@"; }
token=$(curl -s -d '{"name":"away","password":"away-password"}' "$ENDPOINTS/v3/auth/authenticate" |
    jq -r .token)
curl -sN -H "Authorization: $token" -d '{"create_request":{"key":"L2FwcC9rZXk="}}' \
    "$ENDPOINTS/v3/watch" > "$tmp/away" &
wait_for 5 grep -q created "$tmp/away"
account suspend away
ok "E6: so does suspending it" wait_for 5 grep -q revoked "$tmp/away"
like "$(etcdctl_away get /app/key 2>&1)" '*authentication failed*' "E6: it cannot log in"
account resume away
is "$(etcdctl_away get --print-value-only /app/key)" v "until it is resumed"
unset ETCDCTL_USER

certify() { # NAME OPTION...
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
	    -keyout "$tmp/$1.key" -out "$tmp/$1.crt" "${@:2}" 2> /dev/null
}
certify ca
certify server -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key" -addext "subjectAltName=IP:${ENDPOINTS%:*}"
certify client -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key"
restart_with "tls_certificate = $tmp/server.crt" "tls_key = $tmp/server.key" \
    "tls_ca = $tmp/ca.crt" 'etcd_auth = certificate' \
    'etcd_members = https://127.0.0.2:1, https://127.0.0.2:2'
export ETCDCTL_ENDPOINTS=https://$ENDPOINTS ETCDCTL_CACERT=$tmp/ca.crt
export ETCDCTL_CERT=$tmp/client.crt ETCDCTL_KEY=$tmp/client.key
ok "a client with a certificate writes" put /certified v
like "$(gov log "$space/certified")" '*CN=client*' "history names the certificate"
is "$(etcdctl member list | cut -d, -f5 | sort | xargs)" \
    "$(printf 'https://%s\n' "$ENDPOINTS" 127.0.0.2:{1,2} | sort | xargs)" \
    "member list has this gateway and the configured ones"
nok "E6: TLS without a certificate is refused" \
    curl -sf --cacert "$tmp/ca.crt" "https://$ENDPOINTS/version"
nok "E6: plain text is refused" curl -sf "http://$ENDPOINTS/version"
done_testing
