#!/usr/bin/env bash
# A host that was away for longer than the others' logs reach back: its mount stays,
# and whoever uses it is led from the old tree to the new one.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait jq python3

over() { ! kill -0 "$1" 2> /dev/null; }
begins() { grep -q "fetching a checkpoint" "$DIR/$1/log"; }
# What stays in nobody's log.
forget() {
	local i
	for i in 1 2; do
		gov checkpoint --state "$(state 1)" > /dev/null &&
		    gov checkpoint --state "$(state 2)" > /dev/null &&
		    echo "$i" > "$(host 1)/config/again" || return 1
	done
}
tree() { (cd "$(host "$1")" && find config -printf '%p %y %m %n %s %T@ %l\n' |
    sort && find config -type f -exec sha256sum {} + | sort); }

patient_up 3
A=$(host 1)/config B=$(host 3)/config
mkdir -p "$A/app/old" "$A/gone/deep"
echo one > "$A/app/limits"
echo kept > "$A/app/kept"
echo gone > "$A/gone/deep/file"
echo deleted > "$A/deleted"
echo replaced > "$A/replaced"
ln -s limits "$A/app/link"
sync_host "$(host 3)"

# ---- what goes on while it is away ----
exec {held}< "$B/gone/deep/file"
# An ordinary open pins the content in the daemon.  O_PATH does not, so the host has to save the
# content of these two files when it installs the checkpoint.
python3 - "$B/deleted" "$B/replaced" <<'PY' &
import os, signal, sys
for fd, path in zip((8, 9), sys.argv[1:]):
    os.dup2(os.open(path, os.O_PATH), fd)
signal.pause()
PY
opener=$!
wait_for 10 test "/proc/$opener/fd/9" -ef "$B/replaced"
(cd "$B/app" && exec inotifywait -m -r --format '%e %w%f' . \
    > "$tmp/events" 2> "$tmp/watching") &
watch=$!
wait_for 10 grep -q established "$tmp/watching"
fault 3 net_drop_in -1
fault 3 net_drop_out -1
echo two > "$A/app/limits"
rm -r "$A/gone" "$A/deleted"
echo new > "$A/replacement" && mv "$A/replacement" "$A/replaced"
mkdir "$A/app/new"
echo new > "$A/app/new/file"
mv "$A/app/old" "$A/app/renamed"
chmod 600 "$A/app/kept"
ln -sfn kept "$A/app/link"
for n in $(seq 300); do echo "$n" > "$A/app/new/f$n"; done
ok "the others make checkpoints, and forget the rest" forget
is "$(cat "$B/app/limits")" one "O10: it shows its old tree"
fault 3 net_drop_in 0
fault 3 net_drop_out 0
ok "it is told that it is behind" wait_for 30 begins 3
ok "O10: it gets the tree" wait_for 30 grep -q 2 "$B/again"
ok "all of it" wait_for 20 same 1 2 3
wait_for 10 [ "$(tree 3)" = "$(tree 1)" ]
is "$(tree 3)" "$(tree 1)" "... as its kernel shows it, too"
is "$(cat <&"$held")" gone "O10: who had a file open reads it"
is "$(cat "/proc/$opener/fd/8")" deleted "O10: an open, unread file keeps its content if deleted"
is "$(cat "/proc/$opener/fd/9")" replaced "O10: an open, unread file keeps its content if replaced"
kill "$opener"
heard() { grep -q "$1" "$tmp/events"; }
ok "O10: watchers hear of new content" wait_for 10 heard "CLOSE_WRITE.* ./limits"
ok "... of new directories" wait_for 10 heard "CREATE,ISDIR ./new"
ok "... of names that are gone" wait_for 10 heard "\(DELETE\|MOVED_FROM\),ISDIR ./old"
ok "... of modes" wait_for 10 heard "ATTRIB ./kept"
ok "it takes part again" sh -c 'echo three > "$0"' "$B/app/limits"
ok "and the others see it" wait_for 10 grep -q three "$A/app/limits"
kill "$watch"

# ---- a lost disk ----
cluster kill 3
umount -l "$(host 3)" 2> /dev/null
cp "$(state 3)/identity" "$(state 3)/key" "$tmp"
rm -r "$(state 3)"
mkdir -m 711 "$(state 3)"
cp "$tmp/identity" "$tmp/key" "$(state 3)"
# Who looks all the time finds nothing at first, and his kernel remembers that.
(until grep -q 2 "$B/again"; do :; done) 2> "$tmp/looking" &
look=$!
# More than the memory has of the log, and less than a new checkpoint is made for.
for _ in $(seq 16); do head -c 1M /dev/urandom > "$A/app/big"; done
n=$(grep -c "fetching a checkpoint" "$DIR/3/log")
cluster start 3
ok "a host that lost its disk has everything again" wait_for 30 same 1 2 3
is "$(grep -c "fetching a checkpoint" "$DIR/3/log")" $((n + 1)) "by one checkpoint"
ok "O10: who looked for a name before finds it" wait_for 10 over "$look"
ok "and a vote" wait_for 30 grep -q "and can vote" "$DIR/3/log"
cluster kill 1
ok "so that it can do with another one" \
    wait_for 30 sh -c 'echo four > "$0"' "$B/app/limits"
done_testing
