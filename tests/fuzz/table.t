#!/usr/bin/env bash
# The table of parsers in tests/README, fuzz.t and seeds.py name the same targets as this folder.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
cd "$GOV_SRC/tests/fuzz" || exit

table() { sed -n '/^Target  *Input/,/^$/p' ../README | tail -n +2; }
words() { LC_ALL=C sort -u | xargs; }
missing_sources() {
	table | grep -oE '[a-z_0-9/]+/([a-z_0-9]+\.c)?' | while read -r source; do
		[ -e "$GOV_SRC/src/$source" ] || echo "$source"
	done
}

targets=$(basename -s .c ./*.c | words)
is "$(table | grep -oE '^[a-z0-9]+' | words)" "$targets" "the table has a row for each target"
is "$(missing_sources)" '' "each source file in the table exists"
is "$(sed -n "s/^\t\[\([a-z0-9]*\)\]='.*/\1/p" fuzz.t | words)" "$targets" "fuzz.t runs each target"
is "$(sed -n "s/^    '\([a-z0-9]*\)': .*/\1/p" seeds.py | words)" "$targets" "each has seeds"
done_testing
