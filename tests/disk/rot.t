#!/usr/bin/env bash
# A host whose disk has rotted while it was down: one bit at a time, anywhere in what it
# keeps.  It shows the others' tree or none, and is whole again by itself, or says what
# to do.  (Hundreds of bits of the store: tests/unit/rot.t.)
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

SEED=${GOVFS_SEED:-$RANDOM$RANDOM}
diag "GOVFS_SEED=$SEED"

# flip NUMBER FILE...: one bit of one of them, where something was written; again with
# the same number: back.  Says which.
flip() {
	python3 - "$SEED" "$@" <<-'PY'
	import random, sys
	draw = random.Random(' '.join(sys.argv[1:3]))
	path = draw.choice(sorted(sys.argv[3:]))
	with open(path, 'r+b') as f:
	    at = draw.randrange(len(f.read().rstrip(b'\0')))
	    bit = 1 << draw.randrange(8)
	    f.seek(at)
	    byte = f.read(1)[0]
	    f.seek(at)
	    f.write(bytes([byte ^ bit]))
	print('/'.join(path.split('/')[-2:]), 'byte', at, 'bit', bit)
	PY
}

# tree I: names, modes, owners, links, times, contents and attributes
tree() {
	(cd "$(host "$1")/config" &&
	    find . -printf '%p %M %U %n %T@ %l\n' | sort &&
	    find . -type f -print0 | sort -z | xargs -0 sha256sum &&
	    getfattr -h -R -d . | sort)
}

# What every host knows to be committed, and two checkpoints beside it.
write_on() {
	echo "$1" > "$(host 1)/config/round"
	head -c "$((RANDOM * 3))" /dev/urandom > "$(host 3)/config/random"
	for i in 1 2 3; do echo "$1" > "$(host $i)/status/after$i"; done
	wait_for 10 same 1 2 3
}
gone() { ! cluster pid 2 > /dev/null; }
says() { tail -n 3 "$DIR/2/log" | grep -q "$1"; }

patient_up 3
D=$(host 1)/config
for n in $(seq 40); do
	mkdir -p "$D/d$((n % 5))"
	head -c "$((n * n * 7))" /dev/urandom > "$D/d$((n % 5))/f$n"
done
chmod 640 "$D/d1/f1"
ln -s d1/f1 "$D/symlink"
ln "$D/d2/f2" "$D/link"
setfattr -n user.kind -v "an attribute" "$D/d3/f3"
S=$(state 2)

# round NUMBER WHAT FILE...: WHAT is said
round() {
	local what=$2 want place
	write_on "$1"
	want=$(tree 1)
	cluster kill 2
	# The log leads to the tree, or a checkpoint must.
	[ "$what" != "a checkpoint" ] || rm "$S/store/stamp"
	place=$(flip "$1" "${@:3}")
	cluster start 2 2> /dev/null || :
	if gone && [ "$what" = "the identity" ]; then
		ok "$place: it doesn't start, and says what to do" says identity
		flip "$1" "${@:3}" > /dev/null
		cluster start 2
	fi
	[ "$(tree 2)" = "$want" ]
	result $? "$place: nothing else is shown"
	ok "... and the host is whole again" wait_for 20 same 1 2 3
}

for n in 1 2; do
	gov checkpoint --state "$S" > /dev/null
	write_on "checkpoint $n"
done
for n in 1 2 3 4 5; do
	round "$n.1" "the store" "$S/store/data.mdb"
	round "$n.2" "the log" "$S"/wal/wal-*
	[ $((n % 2)) = 0 ] || round "$n.3" "a checkpoint" "$S"/checkpoints/*
	[ $((n % 2)) = 1 ] || round "$n.4" "the vote" "$S/wal/vote"
	[ $((n % 2)) = 1 ] || round "$n.5" "the identity" "$S/identity"
done
done_testing
