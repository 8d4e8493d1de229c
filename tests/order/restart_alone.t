#!/usr/bin/env bash
# O9: the only voter is replaced while its disk is busy with another host's change.  That
# is committed by being in its log, and the next daemon is the first to know.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait
patient_up 1
cluster add observer > /dev/null
H=$(host 1)/config O=$(host 2)/config
pid=$(cluster pid 1)
inotifywait -m -e create --format %f "$H" > "$tmp/events" 2> "$tmp/ready" &
watcher=$!
wait_for 5 grep -q established "$tmp/ready"

fault 1 wal_sync_delay_ms 400
for n in 1 2 3; do # one of them is always on its way
	i=0
	until [ -e "$tmp/enough" ]; do mkdir "$O/$n.$((i += 1))" || break; done 2> /dev/null &
	writers+=($!)
done
wait_for 10 grep -q 2 "$tmp/events"
ok "another one takes over" cluster restart 1
is "$(cluster pid 1)" "$pid" "and stays"
touch "$tmp/enough"
wait "${writers[@]}"
told_all() { [ "$(sort "$tmp/events")" = "$(find "$O" -mindepth 1 -printf '%f\n' | sort)" ]; }
ok "each of those changes raises its event, once" wait_for 5 told_all
kill $watcher
done_testing
