#!/usr/bin/env bash
# L4: a reload applies a changed session_ttl_ms to the open session, and keeps its locks.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 flock
CLUSTER_CONF='session_ttl_ms = 10000' cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
lock=locks/service

reload_with() {
	sed -i "s/^session_ttl_ms = .*/session_ttl_ms = $1/" "$(cluster conf $me)"
	cluster restart $me {fd}>&- && cluster ready 60
}
granted_ms() {
	python3 -c 'import json, sys
print(*(s["ttl_ms"] for s in json.load(sys.stdin)["sessions"] if s["host"] == sys.argv[1]))' \
	    "h$me" < "$(host "$leader")/.gov/snapshot"
}
is_granted() { [ "$(granted_ms)" = "$1" ]; }
lease_exceeds() { [ "$(lease_ms "$me")" -gt "$1" ]; }

exec {fd}> "$(host $me)/$lock"
flock $fd
reload_with 600000
ok 'L4: a reload applies a longer TTL' wait_for 10 is_granted 600000
ok 'and the host counts on it' wait_for 10 lease_exceeds 300000

gov lock "$(host $me)/locks/promised" -- sh -c 'echo $$ > "$0"; exec sleep 3000' "$tmp/pid" {fd}>&- &
holder=$!
wait_for 10 test -s "$tmp/pid"
reload_with 10000
gov put "$(host $me)/config/f" <<< 'after any request of the reload'
sync_host "$(host "$leader")"
is "$(granted_ms)" 600000 'L1: a shorter TTL waits for earlier promises'
kill "$(< "$tmp/pid")"
wait $holder
ok 'L4: and applies once their holders have let go' wait_for 10 is_granted 10000
ok "L4: the host's lease stays within the session's TTL" test "$(lease_ms $me)" -le 10000
nok 'the reloads keep the lock' flock -n "$(host "$leader")/$lock" true

fault $me net_drop_in -1
fault $me net_drop_out -1
ok 'L7: a break of a partitioned host returns when its lease has run out' \
    timeout 200 gov lock --break "$(host "$leader")/$lock" 2> /dev/null
ok 'L4: which has given the lock up' wait_for 1 grep -q 'was not renewed for 9000 ms' "$DIR/$me/log"
ok 'another host gets the lock' flock -n "$(host "$leader")/$lock" true
fault $me net_drop_in 0
fault $me net_drop_out 0
{ exec {fd}>&-; } 2> /dev/null # EIO, because the lock is lost
done_testing
