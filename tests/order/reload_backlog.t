#!/usr/bin/env bash
# O9: an observer that has missed entries needs no checkpoint after the other hosts have reloaded.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need inotifywait
long_sessions_up 1
observer=$(cluster add observer)
A=$(host 1)/config B=$(host "$observer")/config
before=$(n_checkpoints "$observer")
inotifywait -m -e create --format %f "$B" > "$tmp/events" 2> "$tmp/watching" &
wait_for 5 grep -qs established "$tmp/watching"

partition "$observer"
for name in a b c; do mkdir "$A/$name" && rmdir "$A/$name"; done
cluster restart 1
mkdir "$A/d"
reconnect "$observer"
wait_for 10 grep -qx d "$tmp/events"
is "$(xargs < "$tmp/events")" 'a b c d' 'O9: its watcher gets every event'
is "$(n_checkpoints "$observer")" "$before" 'O9: it installs no checkpoint'

secret=correct-horse-battery-staple
partition "$observer"
echo $secret > "$A/db"
echo clean > "$A/db"
gov forget -f "$A/db" 2> /dev/null
gov checkpoint "$A" > /dev/null
cluster restart 1
ok 'a reload scrubs a forgotten secret' grep -q 'scrub: erased' "$DIR/1/log"
reconnect "$observer"
wait_for 10 grep -qs clean "$B/db"
is "$(n_checkpoints "$observer")" $((before + 1)) 'the scrubbed entries are not sent to an observer'
is "$(files_with $secret "$(state "$observer")")" '' 'so it never stores the secret'
done_testing
