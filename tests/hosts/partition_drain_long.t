#!/usr/bin/env bash
# A drained host gives up its vote in a partition, even while a disposable voter may be rebooting.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/fleet.sh"
fleet_up
add_node 4
cluster partitions
works 'a partition has two permanent hosts and a disposable one' \
    partition create team --hosts host=h1,host=h2,host=a4 --timeout 5m
has_voters() { gov status --json --mount "$(mount_of 1 team)" | jq -e ".voters == $1" > /dev/null; }
wait_for 12 has_voters 3
stop_node 4
wait_for 6 is_in_state 4 left

ok 'a permanent host is drained' gov member drain h2 --mount "$(host 1)" > /dev/null
ok 'it loses its vote' wait_for 6 has_voters 1
stop_node 2
ok 'so stopping it does not stop the partition' wait_for 6 writes "$(host 1)/team"
show_agents
done_testing
