#!/usr/bin/env bash
# A few seeds of each kind of replay.t, for the quick tier.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

for first in 1 1000000 2000000 3000000 4000000; do
	ok "W1, O3: 20 seeds from $first on" "$GOV_BUILD/tests/sim/replay.t" $first 20 > /dev/null
done
done_testing
