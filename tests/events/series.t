#!/bin/bash
# One request to the replay helper can name several files (src/fs/replay/series.c).  Each file
# must still get its own events, in the order of the changes.
# shellcheck disable=SC2317 source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need inotifywait
need_mounts
patient_up 2

# Long names fill a request before it has the most files.
names=(a{000..099} "$(printf 'b%.0s' {1..252})"{000..019} c{000..099})
fill() { # CONTENT
	local name
	for name in "${names[@]}"; do echo "$1" > "$tmp/source/$name"; done
	"$GOV" apply "$tmp/source" "$(host 1)/config/burst" > /dev/null && "$GOV" sync "$(host 2)"
}
has_last_event() { grep -qx 'CLOSE_WRITE,CLOSE c099' "$tmp/events"; }

mkdir "$tmp/source" "$(host 1)/config/burst"
ok 'the files are created' fill old
inotifywait -m -e modify,close_write --format '%e %f' "$(host 2)/config/burst" \
    > "$tmp/events" 2> "$tmp/watcher" &
watcher=$!
ok 'the other host watches them' wait_for 30 grep -q established "$tmp/watcher"
ok 'one commit changes all of them' fill new
ok 'the last event arrives' wait_for 30 has_last_event
kill "$watcher"
for name in "${names[@]}"; do
	printf 'MODIFY %s\nCLOSE_WRITE,CLOSE %s\n' "$name" "$name"
done > "$tmp/expected"
ok 'W1: each file has IN_MODIFY and IN_CLOSE_WRITE once, in order' \
    cmp "$tmp/expected" "$tmp/events"
done_testing
