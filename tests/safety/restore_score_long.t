#!/usr/bin/env bash
# S1: measures the rule for access in a restore, on a sample of restore_score.py's histories.  A
# change of that rule may lower the limits below.  Raising one needs a reason.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3 setfacl
export PATH=$tmp:$PATH

count() { cut -f 5 trials | grep -cx "$1"; }
while read -r route every silent right; do
	python3 -B "$GOV_SRC/tests/safety/restore_score.py" "$mount" --route "$route" \
	    --every "$every" --user root > trials 2> totals < /dev/null
	is "$? $(grep -P '\tleak\t' trials)" '0 ' "S1: $route: nobody gains access"
	diag "$(< totals)"
	ok "at most $silent results are wrong with exit status 0" test "$(count silent)" -le "$silent"
	ok "at least $right are right" test "$(count ok)" -ge "$right"
done << 'LIST'
to 3 5 20
timed 1 0 12
LIST
done_testing
