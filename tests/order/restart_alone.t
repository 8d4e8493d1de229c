#!/usr/bin/env bash
# O9: the only voter is replaced while its disk is busy with another host's change.  That
# is committed by being in its log, and the next daemon is the first to know.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait
patient_up 1
cluster add observer > /dev/null
H=$(host 1)/config O=$(host 2)/config
inotifywait -m -e create --format %f "$H" > "$tmp/events" 2> "$tmp/ready" &
watcher=$!
wait_for 5 grep -q established "$tmp/ready"

fault 1 wal_sync_delay_ms 400
writes() { # the disk is busy with one of them all the time, but for a moment between two
	local i=0
	until [ -e "$tmp/enough" ]; do mkdir "$O/$((i += 1))" || return 1; done
	seq $i > "$tmp/made"
}
writes &
writer=$!
wait_for 10 grep -qx 2 "$tmp/events" || bail_out "the observer's changes don't come"
ok "another one takes over" cluster restart 1
touch "$tmp/enough"
ok "none of the other host's changes fails" wait $writer
ok "each raises its event, once" wait_for 2 cmp -s "$tmp/made" "$tmp/events"
kill $watcher
done_testing
