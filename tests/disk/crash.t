#!/usr/bin/env bash
# O1, O2, O5: daemons die at random moments under load; what was acknowledged
# stays, every host ends with the same tree, and mounts come back.
#
# CRASH_ROUNDS: how often (4; `make soak-all` takes 40).
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
need_mounts
rounds=${CRASH_ROUNDS:-4}

cluster_up 3
writers_begin 1 2 3
for round in $(seq "$rounds"); do
	acked_grow 40 ||
	    bail_out "round $round: no write is accepted any more"
	if [ $((round % 2)) = 0 ]; then
		for i in 1 2 3; do cluster kill "$i"; done
		for i in 1 2 3; do cluster start "$i" || break; done
	else
		victim=$((RANDOM % 3 + 1))
		cluster kill "$victim"
		acked_grow 20 || :
		cluster start "$victim"
	fi
	ok "round $round: every mount comes back and takes writes" \
	    cluster ready 300
done
writers_end
diag "$(acked) writes were acknowledged"

ok "O2: all hosts end in the same state" wait_for 15 same 1 2 3
for i in 1 2 3; do
	for h in 1 2 3; do
		ok "O1: host $h has what host $i was told is durable" \
		    has_acked "$i" "$h"
	done
done
done_testing
