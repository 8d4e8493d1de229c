#!/usr/bin/env bash
# The page's server, without a browser: logins, rights, TLS, /metrics.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl jq openssl setpriv
patient_up 1
chmod 755 "$tmp"
A=$(host 1)
link=$(cluster web 1) || bail_out "there is no page"
url=${link%%#*}

# The build may be where only root gets.
install -D -t "$tmp/bin" "$GOV" "$GOV_BUILD/govfs-web"
as_nobody() { PATH=$tmp/bin:$PATH setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
get() { curl -q --noproxy '*' -s --max-time 60 "$@"; }
status() { get -o /dev/null -w '%{http_code}' "$@"; }
# api TICKET REQUEST [OPTIONS]
api() { get -H "Authorization: Bearer $1" "${@:3}" "${url}api/$2"; }
log_in() { api "${1##*=}" login -X POST "${@:2}" | jq -r '.ticket // "refused"'; }

# ---- coming in ----

like "$link" "http://127.0.0.1:*/#login=????-????-????-????" "it is on loopback, with a code"
like "$(get -i "$url")" "*Content-Security-Policy: default-src 'none'; script-src 'self'*<html*" \
    "the page allows nothing from elsewhere"
is "$(status "${url}api/look") $(status "${url}api/events")" "401 401" "nothing without a login"
is "$(log_in AAAA-AAAA-AAAA-AAAA)" refused "nor with a wrong code"
root=$(log_in "$link")
is "$(api "$root" 'look?path=config' | jq -r .type)" directory "the right one gives a ticket"
is "$(log_in "$link")" refused "once"
changed=${root%?}$(tr 0-9a-f 1-9a-f0 <<< "${root: -1}")
is "$(api "$changed" look -o /dev/null -w '%{http_code}')" 401 "a ticket that was changed is none"
is "$(status -X POST -b "ticket=$root" "${url}api/sync?ticket=$root")" 401 \
    "what another site can have a browser send is no login"
like "$(api "$root" events -N | head -c 200)" "event: hello*event: patch*" "snapshots are events"

# ---- rights ----

wait_for 5 sh -c 'echo $$ > "$0" && gov log "$0" | grep -q sh' "$A/config/open"
echo one > "$A/config/open"
echo two > "$A/config/open"
(umask 077; echo hidden > "$A/config/secret"; echo hidden2 > "$A/config/secret")
install -o 65534 /dev/null "$A/config/his"
for n in 1 2; do echo $n > "$A/config/his"; done
ln -s /etc "$A/config/out"
nobody=$(log_in "$(as_nobody gov web "$A")")
is "$(api "$nobody" 'look?path=config/open' | jq -r .text)" two "a user reads what he may"
for request in look?path=config/secret blame?path=config/secret log?path=config \
    preview?path=config/secret "show?word=$(getfattr --only-values -n gov.rev \
    "$A/config/secret" 2> /dev/null)"; do
	omits hidden 0 "and nothing else: ${request%%\?*}" api "$nobody" "$request"
done
is "$(api "$root" 'look?path=config/secret' | jq -r .text)" hidden2 "root does"
for path in ../../../../../../etc/passwd /etc/passwd config/out/passwd; do
	omits root: 0 "nothing outside of the tree: $path" api "$root" "look?path=$path"
done
api "$nobody" 'restore?path=config/open' -X POST > /dev/null
api "$root" 'restore?path=config/open' > /dev/null
is "$(cat "$A/config/open")" two "he doesn't put back what he may not write; nor does a GET"
api "$nobody" 'restore?path=config/his&why=my%20mistake' -X POST > /dev/null
is "$(cat "$A/config/his") $(gov log --json -n 1 "$A/config/his" | jq -r '.who + ": " + .message')" \
    "1 nobody: my mistake" "what he may he does, and gov log names him"
anna=$(log_in "$(SUDO_USER=anna gov web "$A")")
api "$anna" 'restore?path=config/open' -X POST > /dev/null
is "$(gov log --json -n 1 "$A/config/open" | jq -r .who)" "anna (root)" "also behind sudo"

# ---- beside what else goes on ----

cluster restart 1
answers() { [ "$(api "$root" 'look?path=config/open' | jq -r .text)" = one ]; }
ok "a login outlasts a restart" wait_for 5 answers
mapfile -t servers < <(ps -o pid= -o comm= --ppid "$(cluster pid 1)" |
    awk '$2 == "govfs-web" { print $1 }')
is "${#servers[@]}" 1 "there is one server then"
is "$(find "/proc/${servers[0]}/fd" -ignore_readdir_race -lname /dev/fuse)" '' \
    "which has nothing of the mount: that would hang when govfsd dies"
kill -KILL "${servers[0]}"
ok "one that is killed comes back" wait_for 10 answers
like "$(get "${url}metrics")" "*govfs_has_leader 1*govfs_host_up{host=\"h1\"*" \
    "/metrics needs no login"

# ---- by gov web, with TLS ----

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=page \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$tmp/key" -out "$tmp/cert" 2> /dev/null
gov web --listen 127.0.0.1:0 --certificate "$tmp/cert" --key "$tmp/key" "$A" > "$tmp/link" &
server=$!
wait_for 5 grep -q login "$tmp/link"
link=$(grep -o 'https://.*' "$tmp/link")
url=${link%%#*}
root=$(log_in "$link" --cacert "$tmp/cert")
is "$(api "$root" 'look?path=config/open' --cacert "$tmp/cert" | jq -r .text)" one \
    "gov web serves it itself, with the certificate given"
kill "$server"
refused() { [ "$(status --cacert "$tmp/cert" "$url")" = 000 ]; }
ok "for as long as it runs" wait_for 5 refused

# In a network of its own, where all addresses are loopback's.
: > "$tmp/link"
unshare --net sh -c 'ip link set lo up && exec gov web --listen 0.0.0.0:7441 "$0"' "$A" \
    > "$tmp/link" 2>&1 &
server=$!
ok "beyond loopback it is TLS unasked" wait_for 5 grep -q '^https://.*login' "$tmp/link"
fingerprint=$(nsenter --net --target "$server" openssl s_client -connect 127.0.0.1:7441 \
    < /dev/null 2> /dev/null | openssl x509 -noout -sha256 -fingerprint | cut -d= -f2)
ok "and the fingerprint is printed" grep -qi "${fingerprint:-none}" "$tmp/link"
kill "$server"
done_testing
