#!/usr/bin/env bash
# A few seeds of group.t, for the quick tier.  Each prints the same trace in another process.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp

simulate() { "$GOV_BUILD/tests/sim/group.t" -v "$1" 1 > "$tmp/$2"; } # SEED FILE
events() { grep -v 'per CPU minute' "$tmp/$1"; }
for seed in {2..5}; do
	ok "seed $seed keeps every promise" simulate "$seed" "$seed"
done
for seed in 2 5; do # with lost commands; with distant hosts
	simulate $seed again
	ok "seed $seed gives the same trace twice" cmp <(events $seed) <(events again)
done
done_testing
