# concurrent_calls.sh: runs concurrent_calls.py on a cluster.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154

n_compared=0

# compare DESCRIPTION MODE PARENT 'LAST_HOST HOST...' [OPTION...]: in a new directory below PARENT.
# Leaves the counts in $n_runs and $n_errors.
compare() {
	local dir=$3/calls.$((++n_compared)) hosts others=() i exact known wrong
	read -ra hosts <<< "$4"
	install -d -o 65534 "$tmp/local.$n_compared" "$(host "${hosts[1]}")/$dir"
	for i in "${hosts[@]}"; do sync_host "$(host "$i")"; done
	for i in "${hosts[@]:1}"; do others+=("$(host "$i")/$dir"); done
	read -r exact n_errors known wrong < <(python3 "$GOV_SRC/tests/files/concurrent_calls.py" \
	    "${@:5}" "$2" "$tmp/local.$n_compared" "$(host "${hosts[0]}")/$dir" \
	    "$(state "${hosts[0]}")" "${others[@]}")
	n_runs=$((exact + n_errors + known + wrong))
	is "$wrong wrong" '0 wrong' \
	    "F6, F14: $1, $2: $exact exact results, $n_errors errors, $known exceptions"
}

# follower_and_leader: the follower can lag without stopping the leader's writes
follower_and_leader() {
	local leader
	leader=$(cluster leader) && echo "$((leader % 3 + 1)) $leader"
}

# all_pairs MODE ERRORS_PER_1000: the limit comes from the errors and wrong results of 0.5.0.  In
# sequence, it had 130 (replay) and 165 (disk).  At once, the count varies, and it had 9 to 20.
all_pairs() {
	need_mounts
	need python3 getfattr
	patient_up 3
	compare 'every pair' "$1" config "$(follower_and_leader)"
	ok "$n_errors errors in $n_runs runs are no more than $2 in 1,000" \
	    test $((n_errors * 1000)) -le $(($2 * n_runs))
	ok "all hosts end in the same state" wait_for 10 same 1 2 3
	done_testing
}
