#!/usr/bin/env bash
# O6: whatever operators make of the hosts' parts in a hurry, while disks are slow and hosts
# stand still or are killed, changes are taken again when all are up.  A habit, by SEED.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

seed=${SEED:-$RANDOM}
RANDOM=$seed
diag "SEED=$seed"
hosts="1 2 3 4"
on() { timeout 3 gov "${@:2}" --state "$(state "$1")" > /dev/null 2>&1; } # HOST COMMAND...
writes() { mktemp -d -p "$(host "$1")/config" > /dev/null; }

# Much is refused, and rightly: that is no failure.
something() {
	local h=$((RANDOM % 4 + 1)) at=$((RANDOM % 4 + 1)) pid
	case $((RANDOM % 12)) in
	0 | 1 | 2 | 3) on "$at" member demote "h$h" ;;
	4 | 5 | 6) on "$at" member promote "h$h" ;;
	7) on "$at" members --voters $((RANDOM % 2 * 2 + 1)) ;;
	8) on "$at" transfer "h$h" ;;
	9) fault "$h" wal_sync_delay_ms $((RANDOM % 300)) 2> /dev/null ;;
	10) cluster kill "$h" && cluster start "$h" ;;
	11)
		pid=$(cat "$DIR/$h/pid")
		kill -STOP "$pid"
		(sleep "0.$((at * 2))" && kill -CONT "$pid") 2> /dev/null & ;;
	esac
}
one_round() {
	local h=$((RANDOM % 4 + 1)) n=$((RANDOM % 12 + 3))
	rm -f "$tmp/end"
	until [ -e "$tmp/end" ]; do writes "$h" || sleep 0.1; done 2> /dev/null &
	for _ in $(seq "$n"); do something; done
	touch "$tmp/end"
	wait
	for h in $hosts; do
		wait_for 5 fault "$h" wal_sync_delay_ms 0 || return 1
	done
	for h in $hosts; do
		wait_for 5 writes "$h" || return 1
	done
}

cluster_up 3
is "$(cluster add)" 4 "a fourth host joins"
ok "O6: every host writes after each round" habit one_round
[ "$tap_failed" = 0 ] || for h in $hosts; do gov members --state "$(state "$h")" >&2; done
# shellcheck disable=SC2086
ok "O2: and all have the same tree" wait_for 10 same $hosts
done_testing
