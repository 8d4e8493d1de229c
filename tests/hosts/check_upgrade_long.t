#!/usr/bin/env bash
# examples/check-upgrade, which the package and the installer run, beside the last release.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need_release
make_tmp
DIR=$tmp/c GOV=$release/gov GOVFSD=$release/govfsd
check() { PATH=$release:$PATH GOV_STATE=$(state 1) "$GOV_SRC/examples/check-upgrade" 2>&1; }

# An absent host keeps a new cluster of that release at level 1.
GOVFSD=/bin/true cluster up 3 2> /dev/null
ok 'a stopped host can be upgraded' check
cluster start 1 &
cluster start 2
wait $!
cluster ready 60 || bail_out 'two of three hosts accept no writes'
like "$(check; echo "exit $?")" '*at feature level*stop govfs on all hosts*exit 1' \
    'a host below the floor is refused, with the remedy'
cluster start 3
wait_for 10 uses_newest_level 1 "$release"
ok 'a host at the floor can be upgraded' check
done_testing
