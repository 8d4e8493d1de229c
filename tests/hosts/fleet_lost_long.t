#!/usr/bin/env bash
# The loss of most disposable hosts is an outage, and the reboot of one costs no partition a voter.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/fleet.sh"
fleet_up
config=$(host 1)/config
for i in 4 5 6; do add_node $i; done
for i in 1 4 5 6; do start_services $i; done
echo 0 > "$config/other"
gov reload --name other "$config/other" -- true &> /dev/null &
services[1]+=" $!"

# ---- the fleet is lost during a rollout that has not reached it ----

gov rollout "$config/other" <(echo 1) --rings host=h1,all --wait 1h &> "$tmp/rollout" &
rollout=$!
wait_for 6 grep -q 'to ring' "$tmp/rollout"
for i in 4 5 6; do kill_node $i; done
for i in 4 5 6; do wait_for 6 is_in_state $i lost; done
exits 1 'health fails' run health
said '*fleet-lost: 3 disposable hosts*' 'with one alarm'
exits 1 'R9: sync --loaded fails for a path that they reloaded' \
    run sync --loaded "$config/web" -w 1s
said '*on a4 cannot report*' 'and names them'
works 'R9: but not for another path' sync --loaded "$config/other" -w 2m
# Any other alarm rolls back after ten seconds.
is_alarm_old() { # MOUNT CODE
	gov health --json --mount "$1" |
	    jq -e --arg c "$2" 'any(.findings[]; .code == $c and now - .since_s > 14)' > /dev/null
}
wait_for 9 is_alarm_old "$(host 1)" fleet-lost
run rollout --finish "$config/other" || kill $rollout
ok 'the alarm rolls nothing back' wait $rollout
boot_node 4
start_services 4
works 'it clears when a host returns' health
works 'and the others are skipped again' sync --loaded "$config/web" -w 2m

# ---- scaling in ----

for i in 5 6; do boot_node $i; done
for i in 4 5 6; do stop_node $i; done
for i in 4 5 6; do wait_for 6 is_in_state $i left; done
works 'clean stops down to zero raise no alarm' health

# ---- a partition's voter reboots ----

boot_node 4
cluster partitions
works 'a partition has two permanent hosts and a disposable one' \
    partition create team --hosts host=h1,host=h2,host=a4 --timeout 5m
has_voters() { gov status --json --mount "$(mount_of 1 team)" | jq -e ".voters == $1" > /dev/null; }
wait_for 12 has_voters 3
stop_node 4
wait_for 6 is_in_state 4 left
pass_time() {
	for i in 1 2 3; do fault $i lived_s "$1"; done
	echo "$1" > "$config/other"
}
pass_time 400
wait_for 9 is_alarm_old "$(mount_of 1 team)" host-down
ok 'it accepts writes while that host is away' writes "$(host 1)/team"
ok 'the host keeps its vote' has_voters 3
pass_time 200
ok 'for ten minutes' wait_for 12 has_voters 2
# shellcheck disable=SC2086
kill ${services[1]}
show_agents
done_testing
