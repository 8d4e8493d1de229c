#!/usr/bin/env bash
# A stopping leader keeps serving while it searches for watchers, and the stop always ends.
# shellcheck disable=SC2317
if [ -z "${HAS_OWN_MOUNTS:-}" ] && unshare --mount true 2> /dev/null; then
	HAS_OWN_MOUNTS=1 exec unshare --mount "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3
[ -n "${HAS_OWN_MOUNTS:-}" ] || skip_all 'needs a mount namespace'
patient_up 1
. "$GOV_SRC/tests/operating/lost_watchers.sh"
M=$(host 1) record=$(state 1)/lost-watchers

# The search reads this FIFO as a descriptor's fdinfo, and so waits for the test.
mkdir -p "$tmp"/slow/{fd,fdinfo}
ln -s anon_inode:inotify "$tmp/slow/fd/3"
mkfifo "$tmp/slow/fdinfo/3"
for _ in 1 2 3 4 5; do
	start_watcher slow
	mount --bind "$tmp/slow" "/proc/$watcher" || bail_out "cannot cover /proc/$watcher"
	slow+=("$watcher")
done

# begin_stop: returns once the search has begun.  Sets $pid.
begin_stop() {
	pid=$(cluster pid 1)
	mapfile -d '' daemon_command < "/proc/$pid/cmdline"
	: > "$DIR/1/log"
	kill "$pid"
	timeout 60 tee "$tmp/slow/fdinfo/3" < /dev/null || bail_out 'the search does not begin'
}

begin_stop
ok 'the leader commits a write during the search' mkdir "$M/config/during"
nok 'which has not ended yet' grep -q 'watchers ended at pid' "$DIR/1/log"
ok 'the stop ends although the search is stuck' wait_for 10 has_exited "$pid"
start_daemon

begin_stop
kill -TERM "$pid"
kill -HUP "$pid"
umount -l "$M"
ok 'so it does after more signals and an unmount' wait_for 10 has_exited "$pid"
ok 'and only after the search' grep -q 'watchers ended at pid.*two seconds' "$DIR/1/log"
for pid in "${slow[@]}"; do umount -l "/proc/$pid"; done
start_daemon

# Without a reader, opening this FIFO blocks like a hung disk.
start_watcher proxy
rm -f "$record" && mkfifo "$record"
ok 'a stop ends although the record cannot be written' end_daemon TERM
done_testing
