#!/usr/bin/env bash
# tests/run release resumes, remembers a failure, and repeats only what a change can affect.  Its
# stage `downgrade` gets a few small tests here.
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
need git prove python3
[ "$(id -u)" = 0 ] || skip_all 'the release check needs root'
make_tmp
mkdir -p "$tmp"/{src/{tests/small,examples/portable,docs},tmp}
cd "$tmp/src" || exit
cp "$GOV_SRC"/tests/{run,one,inputs} tests
for program in deps build portable/builder; do
	install /dev/stdin examples/$program <<< '#!/bin/sh'
done
touch docs/{guide,other}.md source.c
mkdir "$tmp"/{bin,lib} && echo first | tee "$tmp/kernel" > "$tmp/lib/libraft.a"
printf '#!/bin/sh\ncat %s/kernel\n' "$tmp" | install /dev/stdin "$tmp/bin/uname"
printf '#!/bin/sh\necho %s/lib\n' "$tmp" | install /dev/stdin "$tmp/bin/pkg-config"
git init -q && git add tests/run

add() { # NAME COMMAND
	printf '#!/bin/sh\necho %s >> %s/ran\necho 1..1\n%s\n' "$1" "$tmp" "$2" > "tests/small/$1.t"
	chmod +x "tests/small/$1.t"
	echo "downgrade small/$1.t" >> tests/tiers
}
add passes 'echo ok 1 # see docs/'
add fails "test -e $tmp/second && echo ok 1 || echo not ok 1"
add reads '. tests/small/helper.sh'
add waits "test -e $tmp/second || sleep 3000; echo ok 1"
add runs 'sed -n /^echo.ok/p tests/small/passes.t | sh'
touch tests/small/passes.py
echo 'cat docs/guide.md && echo ok 1' > tests/small/helper.sh

release() {
	exec env -u GOV_RESULTS GOV_DEBIANS="$tmp/cache" TMPDIR="$tmp/tmp" GOV_JOBS=1 \
	    PATH="$tmp/bin:$PATH" tests/run release downgrade &> "$tmp/log" {tap_out}>&- {tap_err}>&-
}
outcome() {
	: > "$tmp/ran"
	(release)
	echo "status $?, ran: $(xargs < "$tmp/ran")"
}

release &
wait_for 10 grep -q waits "$tmp/ran"
kill $! && wait $!
touch "$tmp/second"
is "$(outcome)" 'status 1, ran: waits runs' 'the next run resumes, and keeps the failure'
is "$(tail -n 1 "$tmp/log")" '4 passed, 1 failed, 0 skipped' 'and counts the stored results'
echo changed > docs/other.md
is "$(outcome)" 'status 1, ran: ' 'a document that no test reads repeats nothing'
echo changed > docs/guide.md
is "$(outcome)" 'status 1, ran: reads' 'a changed document repeats the test that reads it'
echo '# changed' >> tests/small/waits.t
is "$(outcome)" 'status 1, ran: waits' 'a changed test repeats itself'
echo '# changed' >> tests/small/passes.t
is "$(outcome)" 'status 1, ran: passes runs' 'and the tests that run it'
echo '# changed' >> tests/small/passes.py
is "$(outcome)" 'status 1, ran: passes runs' 'as does the Python program of the same name'
echo '# changed' >> tests/small/helper.sh
is "$(outcome)" 'status 1, ran: reads' 'a changed helper repeats the test that uses it'
echo '. tests/small/helper.sh' > tests/small/program
outcome > /dev/null
echo '# changed' >> tests/small/helper.sh
is "$(outcome)" 'status 0, ran: passes fails reads waits runs' \
    'a helper that another program uses repeats all tests'
echo changed > source.c
is "$(outcome)" 'status 0, ran: passes fails reads waits runs' 'and so does a changed source'
echo second > "$tmp/kernel"
is "$(outcome)" 'status 0, ran: passes fails reads waits runs' 'a new kernel'
echo second > "$tmp/lib/libraft.a"
is "$(outcome)" 'status 0, ran: passes fails reads waits runs' 'and a new libraft'
add skips "test -e $tmp/installed && echo ok 1"
sed -i "s|^echo 1..1|test -e $tmp/installed \|\| exec echo '1..0 # SKIP no tool'\n&|" tests/small/skips.t
like "$(outcome)" 'status 1, ran: * skips' 'a skipped test fails the check'
touch "$tmp/installed"
is "$(outcome)" 'status 0, ran: skips' 'and runs once it can'
echo 'env | grep -qx GOV_DEADLINES=0' >> tests/small/skips.t
is "$(GOV_DEADLINES=0 outcome)" 'status 1, ran: skips' "the caller's settings cannot weaken a test"
done_testing
