#!/usr/bin/env bash
# Only an unprivileged process without credentials talks to the object store.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 ss
STORE=s3.py
. "$GOV_SRC/tests/archive.sh"
store_up
patient_up 1
ships one 1
ok 'A1: the host archives' archived 1
connected() {
	ss -Htnp state established "dport = :${endpoint##*:}" | grep -oP 'pid=\K\d+' > "$tmp/pids"
}
wait_for 5 connected
while read -r pid; do
	is "$(awk '/^(Uid|CapPrm|NoNewPrivs):/ { printf "%s ", $2 }' "/proc/$pid/status")" \
	    "$(id -u nobody) 0000000000000000 1 " 'a connected process has no privileges'
	nok 'its environment has no secret' grep -qa "$AWS_SECRET_ACCESS_KEY" "/proc/$pid/environ"
	is "$(find "/proc/$pid/fd" -lname "$(state 1)*")" '' 'it has no state file open'
	kill -KILL "$pid"
done < "$tmp/pids"
echo later > "$(host 1)/config/file"
ok 'A1: archiving continues after those processes are killed' archived 1
ok 'A2: the archive can be restored' restores "$(url one)" 1

store_uses_tls
ok 'TLS works with a CA file that only root can read' restores "$(url one)&ca=$tmp/ca" 1
fetched "$(url one)"
like "$(cat "$tmp/fetched.err")" '*add ca=FILE*' 'an unknown certificate is refused'
fetched "$(url one)&ca=$tmp/missing"
like "$(cat "$tmp/fetched.err")" '*missing: No such file*' 'a missing CA file is reported'
done_testing
