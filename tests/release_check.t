#!/usr/bin/env bash
# The levels, stages and verdicts of tests/run, with a few small tests in place of the real ones.
# shellcheck disable=SC2016 # the small tests expand their commands
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
need git prove python3
[ "$(id -u)" = 0 ] || skip_all 'the release check needs root'
make_tmp
mkdir -p "$tmp"/{src/{tests/{small,soak},examples/portable,build/tests/{sim,unit}},tmp}
cd "$tmp/src" || exit
cp "$GOV_SRC"/tests/{run,one,stalls.py} tests
script() { printf '#!/bin/sh\n%s\n' "$2" | install -D /dev/stdin "$1"; } # FILE COMMANDS
for program in examples/{deps,build,portable/builder} build/tests/pace; do
	script "$program" ''
done
script tests/build-release "echo release \$* >> $tmp/built"
echo /build > .gitignore
git init -q && git add tests/run && git -c user.name=test -c user.email=test@localhost commit -qm test

add() { # CLASS NAME COMMAND [MARK]
	local test=$2.t
	[[ $test == */* ]] || test=small/$test
	script "tests/$test" "echo $2 >> $tmp/ran; echo 1..1; $3 && echo ok 1 || echo not ok 1"
	echo "$1 $test ${4:-}" >> tests/tiers
}
run() {
	: > "$tmp/ran"
	GOV_BUILD=$PWD/build TMPDIR=$tmp/tmp GOV_JOBS=1 \
	    tests/run "$@" &> "$tmp/log" {tap_out}>&- {tap_err}>&-
	echo "status $?, ran: $(xargs < "$tmp/ran")"
}
logged() { run "$@" && cat "$tmp/log"; }

# ---- levels and stages ----

add default quick true
echo small/quick.t > tests/quick
add timed timed 'test "${GOV_DEADLINES:-1}" = "$WANTED"' sanitize
for i in 1 2 3 4 5; do add long long$i 'test "$GOV_DEADLINES" = 0'; done
add fleets fleet 'test -z "$GOV_DEADLINES"'
script tests/small/unlisted.t "echo unlisted >> $tmp/ran; echo 1..1; echo ok 1"
script tests/small/unlisted_long.t "echo unlisted_long >> $tmp/ran; echo 1..1; echo ok 1"
is "$(run)" 'status 0, ran: quick' 'the quick level has the tests of tests/quick'
nok 'it builds no other release' test -e "$tmp/built"
is "$(WANTED=0 run ci rest)" 'status 0, ran: timed unlisted' 'CI has the others, without deadlines'
ok 'and builds the last release for them' test -e "$tmp/built"
is "$(GOV_DEADLINES=0 WANTED=1 run release long fleets deadlines-1)" \
    'status 0, ran: long1 long5 long2 unlisted_long long3 long4 fleet timed' \
    "a stage's parts run each test once; deadlines hold, whatever the caller has set"
is "$(grep -cE "^[-a-z0-9]+: passed in [0-9]+ s at $(git rev-parse --short HEAD)$" "$tmp/log")" 6 \
    'each part has its result, time and commit'
is "$(run release long-3)" 'status 0, ran: long3' 'a part runs by its name'
is "$(run release long-9)" 'status 2, ran: ' 'an unknown stage is refused'
like "$(logged release --list)" 'status 0, ran: ?long-1 *long-4 *downgrade *' '--list names the stages'
is "$(cut -d' ' -f1 "$tmp/log" | sed 's/-.*//; s/\./_/; s/.*/stage_&()/' |
    matching -vxFf <(cut -d' ' -f1 tests/run))" '' 'each of them exists'

add downgrade upgrade "test -e $tmp/repaired"
is "$(GOV_REPEAT=1 run release downgrade fleets)" 'status 1, ran: upgrade fleet' \
    'a failed stage fails the release check, which repeats nothing'
touch "$tmp/repaired"
script tests/small/skips.t "echo '1..0 # SKIP no tool'"
echo 'downgrade small/skips.t' >> tests/tiers
like "$(logged release downgrade)" 'status 1*downgrade: INCOMPLETE*' 'so does a skipped test'

add lnog misspelled true
add default unexecutable true
chmod -x tests/small/unexecutable.t
is "$(logged --unassigned)" $'status 0, ran: \nsmall/misspelled.t\nsmall/unexecutable.t' \
    'tests that no level runs are found'

script build/tests/unit/a.t 'exit 1'
script build/leaks/tests/unit/a.t 'echo 1..1; case $ASAN_OPTIONS in *detect_leaks=1) echo ok; esac'
like "$(logged ci leaks)" 'status 0*1 passed, 0 failed*' 'CI checks the sanitized unit tests for leaks'

rm "$tmp/built"
add default old ': need_release_package'
is "$(run quick.t old.t; cat "$tmp/built")" $'status 0, ran: quick old\nrelease --package' \
    'the last release is built for a named test that needs it'

# ---- repeats ----

# fails_once NAME COMMAND: runs a quick test, which runs the command and fails only the first time
fails_once() {
	rm -f "$tmp/failed"
	add default "$1" "{ test -e $tmp/failed || { touch $tmp/failed; $2; false; }; }"
	printf '%s\n' small/quick.t "$(tail -n 1 tests/tiers | cut -d' ' -f2)" > tests/quick
	run
}
is "$(fails_once flaky true)" 'status 1, ran: quick flaky' 'by default, nothing is repeated'
export GOV_REPEAT=1
is "$(fails_once flaky 'echo too slow >&2')" 'status 0, ran: quick flaky flaky' 'CI repeats a failure'
like "$(< "$tmp/log")" \
    '*first log:*not ok 1*too slow*second log:*ok 1*unstable: small/flaky.t*2 passed, 0 failed, 0 skipped' \
    'it prints both logs, and counts the second run'
for report in "x.c:1: f: Assertion 'y' failed." 'ERROR: LeakSanitizer: detected memory leaks' \
    'x.c:1: runtime error: overflow' 'Segmentation fault'; do
	is "$(fails_once crash "echo \"$report\" >&2")" 'status 1, ran: quick crash' "but not: $report"
done
# daemon_logged LINE: the same for a test of lib.sh, with that line early in a daemon's log
daemon_logged() {
	mkdir -p "$tmp/hosts/1"
	{ echo "$1" && seq 50; } > "$tmp/hosts/1/log"
	fails_once crash "GOV_SRC='$GOV_SRC' bash -c '. \$GOV_SRC/tests/lib.sh
	    cluster() { :; }; DIR=$tmp/hosts' >&2"
}
is "$(daemon_logged 'is leader')" 'status 0, ran: quick crash crash' 'an ordinary log is no crash'
for report in "x.c:1: f: Assertion 'y' failed." 'free(): invalid pointer' \
    'double free or corruption (out)' '*** stack smashing detected ***: terminated'; do
	is "$(daemon_logged "$report")" 'status 1, ran: quick crash' "but this line is: $report"
done
is "$(fails_once crash 'kill -KILL $$')" 'status 1, ran: quick crash' 'nor a death by a signal'
is "$(fails_once soak/rare true)" 'status 1, ran: quick soak/rare' 'nor a search for rare faults'
add default broken false
like "$(logged broken.t)" 'status 1, ran: broken broken*0 passed, 1 failed, 0 skipped' \
    'a second failure counts'
unset GOV_REPEAT

# ---- the stage locks ----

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
