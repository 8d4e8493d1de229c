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
table() { awk "$@" -f "$GOV_SRC/tests/bench/table.awk" "$tmp/rows" "$tmp/figures"; }
is_precise() { table -v check=1 > "$tmp/uncertain"; }

rounds 200,100 20,10 failed,1 600,300
like "$(table)" '* 2.00 +-0% *yes, 2.00' 'only the loads of one round are compared'
ok 'such a ratio needs no more rounds' is_precise
# The logarithms are 0 and ln 4, so the standard error is ln 2.
rounds 100,100 400,100
like "$(table)" '* 2.00 +-139% *MAX_ROUNDS*' 'a ratio is the geometric mean, with two standard errors'
nok 'a large error asks for more rounds' is_precise
like "$(< "$tmp/uncertain")" $'put_rate govfs\nput_rate etcd' 'and names the loads to repeat'
rounds 300,100
like "$(table)" '* 3.00  *' 'one round has no error'
done_testing
