#!/usr/bin/env bash
# L4: the cluster ends a session by the time with which it was opened.  A host must not count on a
# longer session_ttl_ms that a reload has brought.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 flock
CLUSTER_CONF='session_ttl_ms = 10000' cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
lock=locks/service

exec {fd}> "$(host $me)/$lock"
flock $fd
sed -i 's/^session_ttl_ms = .*/session_ttl_ms = 600000/' "$(cluster conf $me)"
cluster restart $me {fd}>&-
cluster ready
nok 'the reload keeps the lock' flock -n "$(host "$leader")/$lock" true
ok "L4: the host's lease stays within the session's time" test "$(lease_ms $me)" -le 10000
ok 'the log says how to apply the new time' grep -q 'session_ttl_ms.*restart' "$DIR/$me/log"

fault $me net_drop_in -1
fault $me net_drop_out -1
ok 'another host gets the lock of the partitioned host' \
    wait_for 6 flock -n "$(host "$leader")/$lock" true
ok 'L4: which has given it up' wait_for 1 grep -q 'was not renewed for 9000 ms' "$DIR/$me/log"
fault $me net_drop_in 0
fault $me net_drop_out 0
{ exec {fd}>&-; } 2> /dev/null # EIO, because the lock is lost
cluster ready 60
ok 'the next session has the new time' test "$(lease_ms $me)" -gt 300000
done_testing
