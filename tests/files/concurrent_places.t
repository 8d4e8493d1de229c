#!/usr/bin/env bash
# F6, F14: seeded samples of concurrent changes from three hosts, from an observer, in locks/ and
# below a validator, compared with a local disk.  GOV_SAMPLE is the size of each sample.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/concurrent_calls.sh"
need_mounts
need python3 getfattr
patient_up 3
cluster add observer > /dev/null && cluster ready 60
mkdir "$(host 1)/validated"
gov attr "$(host 1)/validated" gov.check '*: json'

sample() { compare "$@" --sample "${GOV_SAMPLE:-20}"; }
for mode in at-once replay; do
	sample 'two voters and an observer' $mode config '4 1 2'
	sample 'in locks/' $mode locks "$(follower_and_leader)"
	sample 'below a validator' $mode validated "$(follower_and_leader)"
done
read -r follower leader < <(follower_and_leader)
sample 'two voters and an observer' disk config "$follower $leader 4"
ok "all hosts end in the same state" wait_for 10 same 1 2 3 4
done_testing
