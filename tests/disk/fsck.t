#!/usr/bin/env bash
# gov fsck: what a stopped host has on its disk, judged part by part.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

# flip FILE OFFSET|TEXT: one bit there, or in each place that has the text
flip() {
	python3 - "$1" "$2" <<-'PY'
	import sys
	b = bytearray(open(sys.argv[1], 'rb').read()); what = sys.argv[2]
	at = int(what) if what.isdigit() else b.find(what.encode())
	assert at >= 0
	while at >= 0:
	    b[at] ^= 4
	    at = -1 if what.isdigit() else b.find(what.encode(), at)
	with open(sys.argv[1], 'r+b') as f:
	    f.write(b)
	PY
}
check() { gov fsck "$@" "$S" > "$tmp/out" 2> "$tmp/err"; }
said() { grep -q "$1" "$tmp/out" "$tmp/err" || { cat "$tmp/out" "$tmp/err"; return 1; }; }
newest() { find "$S/checkpoints" -type f | sort | tail -n 1; }

patient_up 1
S=$(state 1)
for n in $(seq 20); do
	echo "a content that is not elsewhere $n" > "$(host 1)/config/f$n"
done
gov checkpoint --state "$S" > /dev/null
echo more > "$(host 1)/config/more"
gov checkpoint --state "$S" > /dev/null
exits 8 "a host that runs isn't touched" check
ok "... and that is said" said "govfsd is using"
cluster kill 1
exits 0 "after a crash all is well" check
ok "the log is read" said "^log: entries 1 to"
ok "the checkpoints are" said "^checkpoint .*: whole"
ok "the tree is" said "^tree: sound"
exits 8 "another directory is none of a host" gov fsck "$tmp" 2> /dev/null
exits 2 "without one it says how it is called" gov fsck 2> /dev/null

file=$(newest)
flip "$file" 200
exits 4 "a damaged checkpoint is found" check
ok "... and what can be done is said" said "repair' to remove"
ok "... and it is still there" test -e "$file"
exits 1 "--repair' to remove" check --repair
nok "... and it is gone" test -e "$file"
exits 0 "then all is well" check

flip "$S/store/data.mdb" "a content that is not elsewhere 7"
exits 4 "a damaged tree is found" check
ok "... and what can be done is said" said "repair' to have the database rebuilt"
exits 1 "--repair gives it up" check --repair
exits 0 "then all is well again" check
cluster start 1
ok "the next start builds it anew" wait_for 10 grep -q "elsewhere 7" \
    "$(host 1)/config/f7"
ok "... all of it" test -e "$(host 1)/config/more"
cluster kill 1

cp -a "$S" "$tmp/before"
head -c 16384 /dev/zero | dd of="$S/store/data.mdb" conv=notrunc 2> /dev/null
exits 4 "a tree that can't be read at all is found" check
ok "... and stays as it is" test -s "$S/store/data.mdb"

rm -r "$S"
cp -a "$tmp/before" "$S"
file=$(find "$S/wal" -name 'wal-*' | sort | head -n 1)
flip "$file" 4200
exits 4 "a damaged log is found" check
ok "... with the place" said "^log: damaged, $(basename "$file"): offset"
ok "... and nothing is lost, for the tree has it all" said "nothing is lost"
ok "... and nothing is removed" test -e "$file"
goes_on() { # the host that is alone, with all but the files named
	local n
	cluster start 1
	ok "... it takes changes again" wait_for 20 sh -c 'echo "$1" > "$0"' \
	    "$(host 1)/config/after" "$1" 2> /dev/null
	for n in $(seq 20); do
		[ "$n" = "${2:-}" ] || grep -qx "a content that is not elsewhere $n" \
		    "$(host 1)/config/f$n" || return 1
	done
	cluster kill 1
	cluster start 1
	grep -qx "$1" "$(host 1)/config/after" && cluster kill 1
}
exits 1 "--repair' to have the database rebuilt go on behind it" check --repair
ok "... with the whole tree, now and later" goes_on one
ok "... the damaged log is kept" test -d "$S/wal.damaged-1"
exits 0 "... and all is well" check

# As after a loss of power: the tree has to come from a checkpoint and the log.
rm -r "$S"
cp -a "$tmp/before" "$S"
rm -r "$S/store"
flip "$file" 4200
exits 1 "damage before the checkpoints loses nothing" check --repair
ok "... nor does what comes of it" goes_on two

rm -r "$S"
cp -a "$tmp/before" "$S"
rm -r "$S/store" "$S/checkpoints"
cp -a "$S" "$tmp/bare"
flip "$(find "$S/wal" -name 'wal-*' | sort | tail -n 1)" "not elsewhere 20"
exits 4 "changes that are lost are not given up unasked" check --repair
ok "... they are named" said "the changes in entries .* are lost"
exits 1 "... and with --accept-loss they are" check --repair --accept-loss
ok "... the rest is there" goes_on three 20
rm -r "$S"
cp -a "$tmp/before" "$S"

# ---- a clean stop leaves a checkpoint, where the last one took no time ----
cluster start 1
quick() {
	local ms
	ms=$(gov checkpoint --json --state "$S" | sed 's/.*"took_ms": *//; s/[^0-9].*//')
	[ "$ms" -lt 100 ] # LIMIT_CHECKPOINT_STOP_MS
}
wait_for 6 quick
was=$(newest)
echo last > "$(host 1)/config/last"
cluster down
ok "a clean stop leaves a checkpoint" [ "$(newest)" != "$was" ]
exits 0 "... a whole one" check
done_testing
