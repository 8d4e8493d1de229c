#!/usr/bin/env bash
# A host's role in a partition follows its role in the root.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/fleet.sh"
fleet_up
members() { gov members --json --mount "$(mount_of 1 team)" | jq -r "$1"; }
hosts_where() { members "[.hosts[] | select($1) | .host] | sort | join(\" \")"; }
voters_are() { [ "$(hosts_where '.part == "voter" or .part == "leader"')" = "$1" ]; }
observers_are() { [ "$(hosts_where '.part == "observer" and .disposable')" = "$1" ]; }
has_voters() {
	ok "$2" wait_for 12 voters_are "$1"
	voters_are "$1" || diag "$(members .)"
}
is_healthy() { ok "$1" wait_for 9 run health; }
in_root() { gov member "$@" --state "$(state 1)"; }

# ---- permanent hosts are added ----

for i in 4 5; do add_node $i; done
cluster partitions
gov partition create team --hosts web,host=h1 --mount "$(host 1)" > /dev/null
gov put "$(host 1)/team/config/data" <<< precious
has_voters 'a4 a5 h1' 'disposable hosts vote beside a single permanent one'
for i in 2 3; do label $i web; done
for i in 2 3; do wait_for 12 host_state_is team $i up; done
has_voters 'h1 h2 h3' 'the agents move the votes to the permanent hosts'
ok 'and make the others disposable observers' wait_for 9 observers_are 'a4 a5'
stop_node 4
kill_node 5
wait_for 6 is_in_state 5 lost
ok 'the partition accepts writes without them' writes "$(host 1)/team"
is_healthy 'and health is OK'
for i in 4 5; do boot_node $i; done
for i in 4 5; do ok "a$i returns with its copy" wait_for 9 has_data $i team; done
stop_node 5

# ---- drains ----

in_root drain h3
wait_for 9 grep -q '"held_back":true' "$(host 1)/.partitions/team/hosts/h3"
has_voters 'h1 h2 h3' 'a drained host votes in place of a disposable one'
in_root promote a4
has_voters 'a4 h1 h2' 'a promoted host takes its vote'
in_root promote h3
is_standby() { [ "$(hosts_where '.part == "standby" and .why != "drained"')" = "$1" ]; }
ok 'the end of the drain reaches the partition' wait_for 9 is_standby h3
wait_for 9 grep -q '"held_back":false' "$(host 1)/.partitions/team/hosts/h3"
gov member drain h2 --mount "$(mount_of 1 team)"
has_voters 'a4 h1 h3' "an operator's drain in the partition moves the vote"
in_root demote a4
in_root drain h3
wait_for 9 grep -q '"held_back":true' "$(host 1)/.partitions/team/hosts/h3"
in_root promote h3
wait_for 9 grep -q '"held_back":false' "$(host 1)/.partitions/team/hosts/h3"
is "$(hosts_where '.why == "drained"')" h2 'and the agents do not undo it'
gov member promote h2 --mount "$(mount_of 1 team)"
has_voters 'h1 h2 h3' 'a demoted host gives its vote back'

# ---- too few permanent hosts ----

boot_node 5
add_node 6
add_node 7
works 'the partition moves to one permanent host and three disposable ones' \
    partition set team --hosts host=h1,host=a5,host=a6,host=a7 --timeout 5m
has_substitutes() {
	mapfile -t substitutes < <(hosts_where '.part != "observer" and .host != "h1"' |
	    tr ' ' '\n' | cut -c 2-)
	[ "${#substitutes[@]}" = "$1" ] && voters_are "$(printf 'a%s ' "${substitutes[@]}")h1"
}
ok 'two of them vote' wait_for 9 has_substitutes 2
gone=${substitutes[0]}
kill_node "$gone"
is_replaced() { has_substitutes 2 && [[ " ${substitutes[*]} " != *" $gone "* ]]; }
ok 'the third replaces one that is killed' wait_for 9 is_replaced
is_healthy 'and health is OK'
last=${substitutes[1]}
stop_node "${substitutes[0]}"
has_voters h1 'of two hosts, only the permanent one votes'
stop_node "$last"
ok 'so the partition outlives all disposable hosts' writes "$(host 1)/team"
ok 'with its data' has_data 1 team
show_agents
done_testing
