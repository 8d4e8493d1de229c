#!/usr/bin/env bash
# The only worker loses its lock in an outage, and a monitor probes that lock.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock getfattr
cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
here=$(host $me) there=$(host "$leader")
partition() { fault $me net_drop_in "$1" && fault $me net_drop_out "$1"; }
take_job() {
	echo job > "$there/config/job" && sync_host "$here"
	LC_ALL=C rm -v "$here/config/job" 2>&1 | grep -o 'removed\|Stale file handle'
}

touch "$there/config/lock" && sync_host "$here"
exec 9< "$here/config/lock" && flock 9
partition -1
wait_for 9 grep -qx lost "$there/nodes/h$me/state"
partition 0
wait_for 9 grep -qx online "$there/nodes/h$me/state"
cluster ready 90

cat "$there/.gov/locks/config/lock" &> /dev/null
is "$(take_job)" removed 'the workaround: a monitor that reads .gov/locks fences nobody'
flock -sn "$there/config/lock" true
is "$(take_job)" 'Stale file handle' 'CAVEATS in gov-lock(1): a probe fences the worker'
{ exec 9<&-; } 2> /dev/null
exec 9< "$here/config/lock" && flock 9
is "$(take_job)" removed 'the workaround: reopen and lock again'
exec 9<&-
done_testing
