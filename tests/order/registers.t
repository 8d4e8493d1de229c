#!/usr/bin/env bash
# O3, O4, F1, W3: registers that hosts publish and read, while their daemons are
# killed, paused and cut off.  See registers.py.
#
# It is a habit: HABIT_SECONDS, and some for the trouble, on either kind of mount.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

registers() { # KIND
	python3 "$GOV_SRC/tests/order/registers.py" "$1" \
	    $((HABIT_SECONDS + 5)) "$DIR" "$(host 1)" "$(host 2)" "$(host 3)" \
	    > "$tmp/out" 2>&1 {tap_out}>&- {tap_err}>&- && return 0
	diag "$(grep -v ': [1-9][0-9]*, 0 wrong' "$tmp/out")"
	return 1
}

for kind in strict default; do
	options=()
	[ $kind = default ] || options=(-o strict)
	cluster_up 3 "${options[@]}"
	ok "O3, O4, W3: registers on $kind mounts are whole, there, and in order" \
	    registers $kind
	ok "F7: the hosts agree at the end" wait_for 15 same 1 2 3
	cluster down
	rm -rf --one-file-system "$DIR"
done
done_testing
