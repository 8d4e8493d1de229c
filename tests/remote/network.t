#!/usr/bin/env bash
# gov with a URL on a bad network: certificates, proxies, redirects, lost replies and lost hosts.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
need nginx openssl jq cc
cluster_up 3
for i in 1 2 3; do web[i]=$(cluster web "$i" | cut -d/ -f3); done
cluster ready
cd "$tmp" || exit
gov token --state "$(state 1)" create test > "$tmp/token"
echo 0 > "$(host 1)/config/f"
export GOV_API_TOKEN_FILE=$tmp/token

faulty=$(free_port) secure=$(free_port) closed=$(free_port)
python3 "$GOV_SRC/tests/remote/proxy.py" "$faulty" "${web[1]}" "$tmp/requests" &
make_certificate server 127.0.0.1
make_certificate other 127.0.0.1
echo 'ann:{PLAIN}hunter2' > users
cat > nginx.conf << END
daemon off; master_process off; pid $tmp/nginx.pid; events {}
http {
    access_log off;
    $(printf "%s_temp_path $tmp/nginx;" client_body proxy fastcgi uwsgi scgi)
    upstream govfs { server ${web[1]}; server ${web[2]}; server ${web[3]}; }
    server {
        listen 127.0.0.1:$secure ssl;
        ssl_certificate $tmp/server.pem;
        ssl_certificate_key $tmp/server.key;
        location /govfs/ {
            auth_basic govfs;
            auth_basic_user_file $tmp/users;
            client_max_body_size 8m;
            proxy_pass http://govfs/;
        }
    }
}
END
nginx -e "$tmp/nginx.log" -c "$tmp/nginx.conf" &
wait_for 10 is_listening "$faulty"
wait_for 10 is_listening "$secure"
P=http://127.0.0.1:$faulty DIRECT=http://${web[1]} DEAD=http://127.0.0.1:$closed
TLS=https://ann:hunter2@127.0.0.1:$secure/govfs

# try URL ARGUMENT...: prints the exit status and all output
try() {
	local output
	: > requests
	output=$(GOV_URL=$1 gov "${@:2}" 2>&1)
	echo "$?: $output"
}

# ---- The command line ----
is "$(try "$DIRECT" cat config/f)" '0: 0' 'a path starts at the root of the tree'
is "$(try "$DIRECT" cat "$(host 1)/config/f")" '0: 0' "or at the host's mount point"
like "$(try "$DIRECT" cat "$tmp/users")" '1: *out of the govfs tree*' 'a local file is never read'
like "$(try "$DIRECT" lock config/f true)" '1: *needs a host*' 'other commands need a host'
like "$(try "$DEAD" members --state "$(state 1)")" '0: *h3*' '--state overrides GOV_URL'
like "$(try '' log --u 1s "$(host 1)/config/f")" '2: *ambiguous*' 'an ambiguous prefix stays so'
like "$(try '' confirm --u --state "$(state 1)")" '1: *none of your*' '--u still means --undo'
is "$(GOV_API_TOKEN_FILE='' GOV_API_TOKEN=$(cat token) try "$DIRECT" cat config/f)" '0: 0' \
    'the token can be in a variable'
for encoding in UTF-8 UTF-16LE; do
	printf '\xef\xbb\xbf%s\r\n' "$(cat token)" | iconv -f UTF-8 -t $encoding > marked
	is "$(GOV_API_TOKEN_FILE=marked try "$DIRECT" cat config/f)" '0: 0' \
	    "its file can have a byte order mark, in $encoding"
done
like "$(GOV_API_TOKEN_FILE='' try "$DIRECT" cat config/f)" '2: *GOV_API_TOKEN*' 'it is required'
like "$(GOV_API_TOKEN_FILE='' GOV_API_TOKEN=$'a\r\nb: c' try "$P/ok" ls)$(cat requests)" \
    '2: *--api-token-file' 'it must be one word'
like "$(try "$DEAD" health)" "3: *$DEAD*" 'gov health reports an unreachable URL as unknown'
for url in host:1 ftp://127.0.0.1/ "$DIRECT," "$DIRECT/?a"; do
	like "$(try "$url" ls)" '2: *expected https://*' "$url is rejected"
done
omits libcurl 0 'gov does not load libcurl at startup' ldd "$GOV"

# ---- Where the token goes ----
like "$(try "$TLS" cat config/f)" '1: *certificate*--ca-file*' 'an unknown certificate is refused'
like "$(try "$TLS" cat --ca-file other.pem config/f)" '1: *certificate*' 'also with another CA'
like "$(try "${TLS/127.0.0.1/localhost}" cat --ca-file server.pem config/f)" '1: *certificate*' \
    'and for another name'
export GOV_CA_FILE=$tmp/server.pem
is "$(try "$TLS" cat config/f)" '0: 0' 'TLS works with basic authentication and a sub-path'

# OpenSSL's cleanup at exit crashes if one of gov's threads ends at the same time.
cc -shared -fPIC -o probe.so -x c - -l:libcrypto.so.3 <<'END'
#include <stdint.h>
#include <stdio.h>
int OPENSSL_init_crypto(uint64_t, const void *);
__attribute__((destructor)) static void probe(void)
{
	fputs(OPENSSL_init_crypto(0, NULL) ? "intact" : "freed", stderr);
}
END
is "$(LD_PRELOAD=$tmp/probe.so gov cat --url "$TLS" config/f 2>&1 > /dev/null)" intact \
    "OpenSSL's state outlives gov's threads"

omits hunter2 1 'an error omits the password' gov cat --url "${TLS/ann/bob}" config/f
is "$(https_proxy=$P try "$TLS" cat config/f) $(sort -u requests)" \
    "0: 0 CONNECT 127.0.0.1:$secure -" 'https_proxy is used, and does not see the token'
is "$(no_proxy=127.0.0.1 https_proxy=$P try "$TLS" cat config/f)$(cat requests)" '0: 0' \
    'no_proxy is obeyed'
is "$(http_proxy=$P try "$DIRECT" cat config/f)$(cat requests)" '0: 0' \
    'plain HTTP to loopback never goes through a proxy'
# With the proxy, nothing would leave this machine even if the check failed.
for name in govfs.invalid 127.0.0.1.invalid 127.0.0.1@govfs.invalid; do
	like "$(http_proxy=$P try "$DIRECT,http://$name/" ls)$(cat requests)" '2: *--allow-http' \
	    "plain HTTP to $name is refused"
done
like "$(http_proxy=$P try http://govfs.invalid/ ls --allow-http > /dev/null; cat requests)" \
    'POST http://govfs.invalid/api/control/whoami token*' 'unless the user allows it'
like "$(try "$P/redirect" ls)" '1: *follows no redirect*' 'a redirect is an error'
is "$(matching followed requests)" '' 'and is not followed'
like "$(try "$P/portal" ls)" '1: *not from govfs*' 'a web page is no reply'
like "$(try "$P/old" ls)" '1: *URL is wrong*' 'a wrong URL is named as the cause'

# ---- Failover ----
for first in "$DEAD" "$P/old" "$P/dropread"; do
	is "$(try "$first,$DIRECT" cat config/f)" '0: 0' "a read fails over from ${first##*/}"
done
like "$(try "$DEAD" put config/f <<< 1)" '1: *' 'a write that was never sent exits 1'
for fault in drop gateway; do
	before=$(rev 1)
	like "$(try "$P/$fault,$P/ok" put config/f <<< "$fault")" '5: *may or may not*' \
	    "$fault: a write whose reply is lost exits 5"
	sync_host "$(host 1)"
	is "$(grep -c '/apply\|/put' requests) $(($(rev 1) - before))" '1 1' "$fault: sent once"
done
head -c 1M /dev/urandom > large
export GOV_URL=$TLS
gov put config/large < large
ok 'a large file passes through a round-robin balancer' cmp large <(gov cat config/large)
seq 5000 | gov put config/text
is "$(gov blame --json config/text | jq -s length)" 5000 'so does the content of an old revision'
is "$(for n in {1..6}; do echo "$n" | gov put config/f && gov cat config/f; done | xargs)" \
    '1 2 3 4 5 6' 'a read sees the previous write, on whichever host'
echo 7 > new
like "$(try "$TLS" rollout --rings all --wait 1s --health-check true config/f new)" '0: *' \
    'a health check reports through the balancer'
echo 6 | gov put config/f

# ---- Watches ----
gov mkdir config/burst
gov watch config/burst > burst 2> burst.log &
wait_for 10 grep -q watching burst.log
kill -STOP $!
mkdir files
seq -f 'files/%0250g' 3000 | xargs touch
gov apply files config/burst > /dev/null
kill -CONT $!
has_all_files() { [ "$(awk '$1 == "CREATE" { print $2 }' burst | sort -u | wc -l)" = 3000 ]; }
ok 'a watch that reads slowly misses no file' wait_for 10 has_all_files
kill $!

export GOV_URL=$DIRECT,http://${web[2]},http://${web[3]}
gov mkdir config/w config/v
echo old | gov put config/w/old
gov watch --since now config/w > changes 2> changes.log &
gov watch config/w config/v > events 2> events.log &
wait_for 10 grep -q watching changes.log
wait_for 10 grep -q watching events.log
echo 1 | gov put config/w/1
wait_for 10 grep -q w/1 changes
wait_for 10 grep -q 'CLOSE_WRITE config/w/1' events
cluster kill 1
wait_for 10 gov sync > /dev/null
for n in 2 3; do echo "$n" | gov put "config/w/$n"; done
wait_for 10 grep -q w/3 changes
wait_for 10 grep -q 'CLOSE_WRITE config/w/3' events
is "$(grep -o 'config/w/[a-z0-9]*' changes | xargs)" 'config/w/1 config/w/2 config/w/3' \
    'gov watch --since continues on another host, without gaps or repeats'
is "$(awk '$1 == "CLOSE_WRITE" { print $2 }' events | xargs)" 'config/w/1 config/w/2 config/w/3' \
    'so does gov watch'

# ---- No quorum ----
cluster kill 2
has_no_quorum() { ! gov status --state "$(state 3)" > /dev/null; }
wait_for 10 has_no_quorum
is "$(try "$GOV_URL" cat config/f)" '0: 6' 'without a quorum, reads continue'
like "$(try "$GOV_URL" cat --strict config/f)" '1: *quorum*' 'but not with --strict'
like "$(try "$GOV_URL" status)" '[678]: *' 'and gov status has the exit status of the host'
done_testing
