#!/usr/bin/env bash
# A reload waits until a hung disk works again, because the next process would need that disk.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 2000' cluster_up 3

leader=$(cluster leader) other=$((leader % 3 + 1))
put() { echo "$2" | gov put "$(host "$1")/config/f" 2> /dev/null; }
is_hung() { gov health --json --state "$(state "$other")" | grep -q 'not completing writes'; }
has_logged() { grep -q "$1" "$DIR/$other/log"; }

put "$leader" old
sync_host "$(host "$other")"
fault "$other" wal_sync_hold 1
put "$leader" new
wait_for 10 is_hung
kill -HUP "$(cluster pid "$other")"
wait_for 10 has_logged 'postponing the reload\|handing the mount over'
ok "O6: the host still serves reads" timeout 10 grep -q . "$(host "$other")/config/f"
nok "because the reload has not begun" has_logged 'handing the mount over'
fault "$other" wal_sync_hold 0
ok "O9: the reload follows when the disk works" wait_for 10 has_logged 'handing the mount over'
ok "and the host accepts writes" wait_for 10 put "$other" newer
done_testing
