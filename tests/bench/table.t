#!/usr/bin/env bash
# The ratios and errors that make bench prints.
# shellcheck disable=SC2119,SC2120
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
echo 'puts|put_rate|put_rate||>|1.5 etcd' > "$tmp/rows"
rounds() { # GOVFS,ETCD...
	local pair round=0
	for pair; do
		printf 'put_rate %s %s %s\n' govfs "${pair%,*}" $((++round)) etcd "${pair#*,}" $round
	done | grep -v failed > "$tmp/figures"
}
table() { awk "$@" -f "$GOV_SRC/tests/bench/figures.awk" -f "$GOV_SRC/tests/bench/table.awk" \
    "$tmp/rows" "$tmp/figures"; }
is_precise() { table -v check=1 > "$tmp/uncertain"; }

rounds 200,100 20,10 failed,1 600,300
like "$(table)" '* 2.00 +-0% *yes, 2.00' 'only the loads of one round are compared'
ok 'such a ratio needs no more rounds' is_precise
# The logarithms are 0 and ln 4, so the standard error is ln 2.  Student's t is 12.71.
rounds 100,100 400,100
like "$(table)" '* equal 2.00 +-881% *MAX_ROUNDS*' 'a ratio is the geometric mean, with a 95% error'
nok 'a large error asks for more rounds' is_precise
like "$(< "$tmp/uncertain")" $'put_rate govfs\nput_rate etcd' 'and names the loads to repeat'
rounds 300,100
like "$(table)" '* 3.00  *' 'one round has no error'

markdown() { # TEMPLATE_LINE
	awk -f "$GOV_SRC/tests/bench/figures.awk" -f "$GOV_SRC/tests/bench/markdown.awk" \
	    <(echo "$1") "$tmp/figures"
}
# govfs's logarithms have the standard deviation ln 1.1, and 4.30 * ln 1.1 / sqrt 3 is 0.24.
rounds 10000,5000 11000,5000 12100,5000
is "$(markdown '| {govfs put_rate} | {etcd put_rate} |')" '| 11,000 ±24% | 5,000 ±0% |' \
    'each published figure has its error'
is "$(markdown '{govfs put_rate > etcd put_rate}')" 'better (2.20 ±24%)' 'a higher rate is better'
is "$(markdown '{govfs put_rate < etcd put_rate}')" 'worse (2.20 ±24%)' 'a higher cost is worse'
rounds 1000,1000 1100,1000 1210,1000
is "$(markdown '{govfs put_rate > etcd put_rate}')" 'equal (1.10 ±24%)' \
    'a difference within the error is equal'
is "$(markdown '{zk put_rate}, {govfs put_rate > zk put_rate}')" 'not measured, not measured' \
    'a missing figure is named'
printf 'other_rate etcd %s\n' '3000 1' '3000 2' >> "$tmp/figures"
is "$(markdown '{etcd put_rate,other_rate >}')" '3,000 ±0%' 'a peer gets the best of its settings'
rounds 300,100
is "$(markdown '{govfs put_rate > etcd put_rate}')" 'unknown (3.00, one round)' \
    'one round decides nothing'
printf 'after_stale govfs %s\n' '0 1' '0 2' '0.6 3' >> "$tmp/figures"
is "$(markdown '{govfs after_stale}')" 0.20% 'a share counts the rounds in which it is zero'
echo 'put_errors govfs 7 1' >> "$tmp/figures"
like "$(markdown '{govfs put_rate}')" '*WARNING: put_errors govfs*' 'failed calls are reported'

# Host b has the busiest thread.  Host a has more work in all, with a thread that is new.
printf '%s\n' '1 9000000 /a' '2 0 /b' '3 5000000 /b' > "$tmp/before"
printf '%s\n' '1 12000000 /a' '4 3000000 /a' '2 4000000 /b' '3 6000000 /b' > "$tmp/after"
busiest() { echo 'rate 10' | awk -v seconds=2 -f "$GOV_SRC/tests/bench/busiest.awk" "$@" -; }
is "$(busiest "$tmp/before" "$tmp/after")" $'host 300\nthread 200' \
    'the busiest host and the busiest thread are found separately'
is "$(busiest /dev/null /dev/null)" '' 'a load without servers has neither'

cat > "$tmp/wide.md" <<'END'
Measured with new.

## Gateway

| Put of 10 bytes | 3 | 1 | worse (3.00 ±9%) | worse (50.00 ±9%) |
| Put of 1,000 bytes | 12 | 1 | worse (12.00 ±9%) | equal (1.00 ±9%) |
| Get | 1 | 2 | better (0.50 ±9%) | worse (60.00 ±9%) |
| Delete | 2 | 1 | worse (2.00 ±9%) | equal (1.00 ±9%) |

## Without a peer

| Push | 99 ±9% | 99 ±9% |
END
awk -f "$GOV_SRC/tests/bench/worst.awk" "$tmp/wide.md" > "$tmp/worst.md"
is "$(tail -n +5 "$tmp/worst.md")" '| Gateway: put of 1,000 bytes | 12 | 1 | worse (12.00 ±9%) |
| Gateway: delete | 2 | 1 | worse (2.00 ±9%) |' 'the worst rows are two operations, by CPU time'

# Fills the real templates, to see that the pages still have their tables.
mkdir -p "$tmp/pages/docs/contributing"
for page in README.md docs/benchmarks.md docs/contributing/performance.md; do
	cp "$GOV_SRC/$page" "$tmp/pages/$page"
done
sed '/^# /d; s/@HOSTS@/100/; s/{govfs kill_gap}/not measured/; s/{[^}]*}/1234567/g' \
    "$GOV_SRC/tests/bench/published.in" > "$tmp/tables.md"
is "$("$GOV_SRC/tests/bench/update_docs.py" "$tmp" "$tmp/pages" | grep -v '\.md$')" \
    'Pause in writes, ms: incomplete, so not copied' \
    'every complete table finds its page'
like "$(< "$tmp/pages/docs/benchmarks.md")" \
    '*Measured with @GOVFS@*| 1234567 |*Measured with new.*| Gateway: delete |*' \
    'its figures and its "Measured with" line are replaced'
prose() { grep -v -e '^|' -e '^Measured with' "$1/docs/benchmarks.md"; }
is "$(prose "$tmp/pages")" "$(prose "$GOV_SRC")" 'the other text stays'
done_testing
