#!/usr/bin/env bash
# A join that is killed after the cluster has admitted the host has used up its token.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need strace
patient_up 1 --no-mount
token=$(gov invite --role observer --state "$(state 1)" 2> /dev/null)
join=(gov join "$token" --state "$tmp/new" --config "$tmp/new.conf" --name new
    --listen "127.0.0.1:$(free_port)")

# The configuration is the first file that is written after the admission.
{
	ASAN_OPTIONS=detect_leaks=0 strace -fo /dev/null -P "$tmp/new.conf" \
	    -e inject=/^rename:signal=KILL "${join[@]}"
} &> /dev/null
is $? 137 'the join is killed'
repeat() {
	"${join[@]}" &> "$tmp/out" && echo joined && return
	grep -o 'gov invite' "$tmp/out" || cat "$tmp/out"
}
is "$(repeat)" 'gov invite' 'CAVEATS in gov-cluster(1): the same command needs a new token'
join[2]=$(gov invite --role observer --state "$(state 1)" 2> /dev/null)
is "$(repeat)" joined 'the workaround: a new token completes it'
done_testing
