#!/usr/bin/env bash
# The verdicts of tests/run release, with a few small tests in place of the real ones and builds.
# shellcheck disable=SC2016 # the small tests expand their commands
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
need git prove python3
[ "$(id -u)" = 0 ] || skip_all 'the release check needs root'
make_tmp
mkdir -p "$tmp"/{src/{tests/small,examples/portable,build/tests/sim},tmp}
cd "$tmp/src" || exit
cp "$GOV_SRC"/tests/{run,one,stalls.py} tests
script() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$1"; } # FILE COMMANDS
for program in examples/{deps,build,portable/builder} tests/build-release build/tests/pace; do
	script "$program" ''
done
script tests/debian "echo release >> $tmp/ran"'
mkdir -p "$GOV_DEBIANS/12/files" && touch "$GOV_DEBIANS/12/files/govfs_1.deb"'
echo /build > .gitignore
git init -q && git add tests/run

add() { # CLASS NAME COMMAND [MARKS]
	script "tests/small/$2.t" "echo $2 >> $tmp/ran; echo 1..1; $3 && echo ok 1 || echo not ok 1"
	echo "$1 small/$2.t ${4:-}" >> tests/tiers
}
tier() { # TIER STAGE...
	: > "$tmp/ran"
	GOV_BUILD=$PWD/build GOV_DEBIANS=$tmp/cache TMPDIR=$tmp/tmp GOV_JOBS=1 \
	    tests/run "$@" &> "$tmp/log" {tap_out}>&- {tap_err}>&-
	echo "status $?, ran: $(xargs < "$tmp/ran")"
}
release() { tier release "$@"; }

add long waits 'test "$GOV_DEADLINES" = 0'
add long computes false full
add long fleet 'test -z "$GOV_DEADLINES"' fleet
add timed timed 'test -z "$GOV_DEADLINES"' 'release sanitize'
add timed other false
is "$(GOV_DEADLINES=0 release long fleets deadlines)" 'status 0, ran: waits fleet timed' \
    'only the tests that run alone have deadlines, whatever the caller has set'
is "$(grep -cE '^(long|fleets|deadlines): passed in [0-9]+ s$' "$tmp/log")" 3 'each stage has its time'
is "$(tier full long)" 'status 1, ran: waits computes' 'the full tier has the tests marked full'

add downgrade upgrade "test -e $tmp/repaired"
is "$(release downgrade long)" 'status 1, ran: upgrade waits' 'a failed stage fails the check'
touch "$tmp/repaired"
is "$(release downgrade)" 'status 0, ran: upgrade' 'and runs again by its name'
script tests/small/skips.t "echo '1..0 # SKIP no tool'"
echo 'downgrade small/skips.t' >> tests/tiers
like "$(release downgrade; cat "$tmp/log")" 'status 1*downgrade: INCOMPLETE*' 'so does a skipped test'

add package installs 'test -e "$GOV_PACKAGE"'
add package recipe false full
add package compiles 'test -e "$GOV_RELEASE_FILES/govfs_1.deb"' first
like "$(release long builds package)" 'status 0, ran: @(waits release|release waits) compiles installs' \
    "the release's files are built once, and each test of installation gets them"
touch source.c
is "$(release package)" 'status 0, ran: release compiles installs' 'a change builds them again'

add fuzzers corpus "test -e $tmp/fixed"
like "$(release long fuzzers fleets; cat "$tmp/log")" \
    'status 1, ran: @(waits corpus|corpus waits) fleet*fuzzers: FAILED in * s, in the background*2 passed, 1 failed*' \
    'a stage in the background ends before a fleet runs, and its failure counts'
touch "$tmp/fixed"
like "$(release long fuzzers; cat "$tmp/log")" 'status 0*2 passed, 0 failed*' 'so does its success'

# lock_seeds RESULT: the stage's test, on a simulator that gives this result for seed 2
lock_seeds() {
	script build/tests/sim/locks.t 'for seed in $(seq "$1" $(($1 + $2 - 1))); do
		[ $seed = 2 ] && echo "'"$1"'" || echo "ok 1 - seed $seed"; done'
	GOV_BUILD=$PWD/build GOV_SEED=1 LOCK_SEEDS=4 "$GOV_SRC/tests/sim/lock_seeds.t" &> "$tmp/log"
}
exits 0 'a lesser fault of a lock seed passes' lock_seeds 'not ok 2 - seed 2: f0 expires late'
ok 'and is printed' grep -q 'seed 2: f0 expires late' "$tmp/log"
exits 1 'a second holder fails' lock_seeds 'not ok 2 - seed 2: f0 has two holders, on h0 and h1'
exits 1 'a crash fails' lock_seeds 'not ok 2 - seed 2: Aborted'
exits 1 'an exit without a message fails' lock_seeds 'not ok 2 - seed 2: '
exits 1 'a seed without a result fails' lock_seeds ''
done_testing
