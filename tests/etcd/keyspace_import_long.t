#!/usr/bin/env bash
# gov import from a real etcd 3.5 that requires a client certificate and has users.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
need_mounts
need etcdctl jq openssl
# GOV_ETCD names another etcd program.
[ -x "${GOV_ETCD:-${GOV_DEBIANS:-/var/cache/govfs-debian}/13/usr/bin/etcd}" ] ||
    skip_all "etcd 3.5 is not installed; run examples/deps bench"
patient_up 1
etcd_up
real=127.0.0.1:$(free_port) peer=http://127.0.0.1:$(free_port)
mkdir "$tmp/etcd"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=root \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$tmp/etcd/key" -out "$tmp/etcd/crt" 2> /dev/null
program=("$GOV_SRC/tests/bench/peers" "$tmp/etcd" etcd)
[ -z "${GOV_ETCD:-}" ] || program=(env -C "$tmp/etcd" "$GOV_ETCD")
"${program[@]}" --unsafe-no-fsync --max-txn-ops 2000 \
    --cert-file crt --key-file key --bcrypt-cost 4 --client-cert-auth --trusted-ca-file crt \
    --listen-client-urls "https://$real" --advertise-client-urls "https://$real" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
    --initial-cluster "default=$peer" > "$tmp/etcd/log" 2>&1 &
at_source() {
	ETCDCTL_ENDPOINTS=https://$real ETCDCTL_CACERT=$tmp/etcd/crt \
	    ETCDCTL_CERT=$tmp/etcd/crt ETCDCTL_KEY=$tmp/etcd/key "$@"
}
importer=("$GOV" import --state "$(state 1)" --cacert "$tmp/etcd/crt" --cert "$tmp/etcd/crt"
    --key "$tmp/etcd/key")
import() { "${importer[@]}" "$@"; }
echo reader:pw > "$tmp/auth"
wait_for 10 grep -q 'serving client' "$tmp/etcd/log"
at_source quiet etcdctl user add root:pw 2> /dev/null
at_source quiet etcdctl user grant-role root root 2> /dev/null
at_source quiet etcdctl user add reader:pw 2> /dev/null
at_source quiet etcdctl role add reader
at_source quiet etcdctl role grant-permission --prefix reader read /app/
at_source quiet etcdctl user grant-role reader reader
at_source quiet etcdctl auth enable 2> /dev/null

{ echo; seq -f 'put /many/%g v' 1500; printf 'put "/nul\\x00\\xff" "\\x00"\n\n\n'; } |
    at_source quiet etcdctl txn
for key in /app /app/conf /app/conf /app/ bare /.hidden~ "/$(seq -s x 200)/long"; do
	at_source put "$key" "value of $key"
done
lease=$(at_source grant 3600)
at_source put --lease "$lease" /app/leader me

refused "an unknown certificate is refused" certificate \
    gov import --state "$(state 1)" "etcds://$real"
refused "a role's limits are reported" 'permission denied' import --auth "$tmp/auth" "etcds://$real"
like "$(import --dry-run "etcds://$real/" 2>&1)" '*1 keys*slash are omitted*1507 created*' \
    "a dry run counts the keys, and a trailing slash causes a warning"
like "$(import -n "etcds://$real/app/" 2>&1)" '*/app is omitted*' "also after a prefix"
is "$(everything)" '' "it imports nothing"
exits 2 "a URL without a host is a usage error" import etcds:///app 2> /dev/null
like "$(import --auth "$tmp/auth" "etcds://$real/app/")" \
    '3 keys and 1 leases*3 created*' "a prefix is imported, with a password"
like "$(import "etcds://$real")" '1508 keys*1505 created, 0 changed*' "then the rest"
ok "the source lists its keys" at_source everything > "$tmp/source.keys"
is "$(diff "$tmp/source.keys" <(everything) | head)" '' \
    "K2: keys, values, revisions, versions and leases are the same"
ok "a client renews its old lease" quiet etcdctl lease keep-alive --once "$lease"
like "$(events_after "$(at_source revision)")" '*compacted*' "K2: its watch has to list again"

at_source put /app/conf changed
at_source quiet etcdctl del bare
like "$(import "etcds://$real" 2>&1)" '*kept 1 keys*0 created, 1 changed, 0 removed' \
    "a second run copies only the differences"
is "$(import --delete --json "etcds://$real" | jq -c '[.changed, .removed]')" '[0,1]' \
    "--delete removes the rest"
is "$(value /app/conf) $(field version /app/conf)" 'changed 3' "the changed key has its version"

head -c 1200000 /dev/zero | at_source put /large
refused "a value above max_file is reported" 'cannot import /large' import "etcds://$real"
quiet gov quota --state "$(state 1)" --max-file 2M
like "$(import "etcds://$real")" '*1 created*' "and imported once the limit is raised"

at_source quiet etcdctl del --prefix /many/
"${importer[@]}" --follow --delete "etcds://$real" > "$tmp/follow" 2>&1 &
follower=$!
wait_for 10 grep -q 'now following' "$tmp/follow"
has_value() { [ "$(value "$1")" = "$2" ]; }
short=$(at_source grant 5)
at_source etcdctl lease keep-alive "$short" > /dev/null &
at_source put --lease "$short" /app/alive yes
at_source quiet etcdctl del /large
at_source put /app/conf followed
ok "--follow copies changes" wait_for 10 has_value /app/conf followed
ok "and deletions" is_missing /large
put --lease "$(grant 7)" /timer x
wait_for 15 is_missing /timer
is "$(value /app/alive)" yes "it keeps the leases of running clients alive"
kill -STOP "$follower"
at_source quiet etcdctl del /app/conf
at_source put /app/last x
kill -TERM "$follower"
kill -CONT "$follower"
ok "it ends after an interrupt" wait "$follower"
unmodified() { "$@" everything | grep -v ModRevision; }
is "$(diff <(unmodified at_source) <(unmodified) | head)" '' "K2: with the last changes"
done_testing
