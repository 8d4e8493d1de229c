#!/usr/bin/env bash
# The periodic read barrier finds an observer behind a slow link, and raises no false alarm.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
. "$GOV_SRC/tests/operating/stale.sh"
need jq
wan_up a b b b
CLUSTER_CONF='election_ms = 3000
heartbeat_ms = 300
session_ttl_ms = 60000' cluster_up 4
make_leader 2
wait_for 9 gov member demote h1 --mount "$(host 2)" > /dev/null
is_observer() { gov status --json --state "$(state 1)" | jq -e '.role == "observer"' > /dev/null; }
wait_for 9 is_observer
all=(1 2 3 4)

wan 600
ok 'all hosts stay ok at a round trip of 600 ms' stay_ok "${all[@]}"
wan 10

cluster restart 1
cluster restart 3
cluster kill 2
# A host says ok until it notices that the leader or its upstream host is gone.
for i in 1 3 4; do sync_host "$(host $i)"; done
ok 'and after reloads and a failover' stay_ok 1 3 4

# Both waits outlast the barrier's validity, so the hosts come back without a proof.
cluster kill 3
outlast_barrier
cluster start 2
cluster start 3
ok 'they are ok again after a loss of the quorum' wait_for 6 all_say ok "${all[@]}"

for i in "${all[@]}"; do fault "$i" apply_slices -1; done
gov put "$(host 2)/config/f" <<< 1 &> /dev/null &
outlast_barrier
for i in "${all[@]}"; do fault "$i" apply_slices 0; done
wait $!
ok 'and after a large command' stay_ok "${all[@]}"
is "$(past_warnings "${all[@]}")" '' 'none of that has raised the warning'

wan 10 0.128
# The emulator may pass the first file before it has read the new limit.
falls_behind() {
	! cmp -s "$(host 1)/config/f" "$(host 2)/config/f" ||
	    head -c 900000 /dev/urandom | gov put "$(host 2)/config/f" > /dev/null
	says 1 lagging
}
ok 'an observer behind a slow link says lagging' wait_for 6 falls_behind
warns() { [[ $(gov health --state "$(state 1)") == *'lagging: h1 '* ]]; }
ok 'and warns' wait_for 3 warns
wan 10
ok 'until the link is repaired' wait_for 9 gov health --state "$(state 1)" > /dev/null
done_testing
