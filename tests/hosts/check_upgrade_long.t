#!/usr/bin/env bash
# examples/check-upgrade, which the package and the installer run, beside the last release.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
. "$GOV_SRC/tests/compat/stored.sh"
need_mounts
need zstd
need_release
unpack_below_floor
GOV=$release/gov GOVFSD=$release/govfsd
check() {
	DPKG_ROOT=$tmp PATH=$release:$PATH GOV_STATE=$(state 1) \
	    "$GOV_SRC/examples/check-upgrade" "$@" 2>&1
}

ok 'a stopped host can be upgraded' check
cluster start 1
like "$(check; echo "exit $?")" '*at feature level*stop govfs on all hosts*exit 1' \
    'a host below the floor is refused, with the remedy'
cluster start 2
wait_for 10 uses_newest_level 1 "$release"
ok 'a host at the floor can be upgraded' check

conf=$tmp/etc/govfs/govfs.conf
configure() { printf '[host]\nstate = %s\n' "$(state "$1")" | install -D /dev/stdin "$conf"; }
configure 1
is "$(check --steps)" "Steps for $conf:" 'a plain host has no steps'
cluster add observer > /dev/null
configure 3
names_observer() { [[ $(check --steps) == *'this observer'*h3* ]]; }
ok 'an observer has its own step' wait_for 10 names_observer
is "$(check)" '' "the installers' check stays silent"
cluster kill 3
like "$(check --steps; echo "exit $?")" '*cannot ask govfsd*exit 1' 'a stopped host gets no verdict'
done_testing
