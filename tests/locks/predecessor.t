#!/usr/bin/env bash
# L1: a host whose replica does not show its current session still replaces that session at once.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need flock
# No session expires here, so only a new session can release a lock.
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 30000' cluster_up 1
wait_for 10 uses_newest_level 1
cluster add observer > /dev/null && cluster ready 60
lock=config/lock
: > "$(host 1)/$lock"

# crash_with_lock: the observer's session stays open, and holds the lock.
crash_with_lock() {
	sync_host "$(host 2)"
	exec 7< "$(host 2)/$lock" && flock 7
	cluster kill 2 7<&-
	exec 7<&-
	nok 'the lock outlives the crash' flock -n "$(host 1)/$lock" true
}
check_start() { # DESCRIPTION
	cluster start 2
	ok "L1: an observer with $1 replaces its session" flock -w 100 "$(host 1)/$lock" true
	ok 'and accepts writes' wait_for 10 mkdir "$(host 2)/config/$1"
}

cluster kill 2
cp -a "$(state 2)" "$tmp/old"
cluster start 2 && cluster ready 60
crash_with_lock
rm -r "$(state 2)" && mv "$tmp/old" "$(state 2)"
check_start 'a restored state'

crash_with_lock
rm -rf "$(state 2)"/{store,checkpoints}
check_start 'an empty state'
done_testing
