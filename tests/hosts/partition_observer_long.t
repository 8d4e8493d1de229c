#!/usr/bin/env bash
# A host that observes a partition counts as a copy when the partition moves.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need_mounts
need jq
patient_up 3
cluster add observer > /dev/null
cluster partitions
partition create team --hosts all --timeout 3m > /dev/null
gov put "$(host 1)/team/config/data" <<< precious
wait_for 9 runs_on team 1 2 3 4
wait_for 9 has_data 4 team

# An election appends an entry to the Raft log that observers never receive.
status() { gov status --json "$(mount_of 1 team)" | jq -er "$1"; }
[ "$(status .leader)" = h1 ] && next=h2 || next=h1
gov transfer "$next" --mount "$(mount_of 1 team)" > /dev/null
wait_for 6 status ".leader == \"$next\"" > /dev/null

ok 'an idle partition moves to a voter and an observer of the root' \
    partition set team -y --hosts host=h1,host=h4 --timeout 90s
ok 'the observer has the data' has_data 4 team
show_agents
done_testing
