#!/usr/bin/env bash
# Partitions on a bad day: label changes, lost quorums, killed agents and daemons, lost disks and
# damage to the table.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need_mounts
need jq
cluster_up 4
ok 'the agents start' cluster partitions

# ---- creation ----

for i in 1 2 3; do label "$i" db; done
for i in 1 2 3; do crash "$i/agent"; done
exits 1 'create times out without agents' partition create team --hosts db --timeout 1s
is "$(field team .state)" creating 'and leaves a stated state'
exits 1 'the name is taken meanwhile' partition create team --hosts db
for _ in 1 2 3 4 5 6; do
	cluster partitions
	sleep "0.$((RANDOM % 5))" # where the agents are interrupted; no result depends on it
	for i in 1 2 3; do crash "$i/agent"; done
done
cluster partitions
ok 'agents that were killed again and again finish the creation' wait_for 12 runs_on team 1 2 3
gov put "$(host 1)/team/config/data" <<< precious
ok 'they have made one cluster' has_data 3 team

partition create twice --hosts host=h4 > /dev/null 2>&1 &
partition create twice --hosts host=h4 > /dev/null 2>&1
first=$?
wait $!
is "$(((first == 0) + ($? == 0)))" 1 'of two concurrent creations, one succeeds'
partition delete -y twice > /dev/null 2>&1 &
partition delete -y twice > /dev/null 2>&1
wait $!
ok 'two concurrent deletions erase the partition' is_erased 4 twice

is "$(python3 -c 'import os, sys
try: os.rename(sys.argv[1] + "/team/config/data", sys.argv[1] + "/config/data")
except OSError as e: print(e.strerror)' "$(host 1)")" 'Invalid cross-device link' \
    'a rename out of a partition gives EXDEV'
exits 1 'gov rm -r refuses the link' gov rm -r "$(host 1)/team"
ok 'and leaves the data' has_data 2 team

# ---- independence ----

cluster kill 2
cluster kill 3
wait_for 5 is_unwritable "$(state 1)"
ok 'the partition accepts writes while the root has no quorum' writes "$(host 1)/team"
ok "and where the root's daemon is dead" writes "$(mount_of 2 team)"
ok 'its health is unknown' wait_for 5 field_is team .health unknown
for action in 'create other --hosts db' 'delete -y team'; do
	# shellcheck disable=SC2086
	like "$(partition $action 2>&1; echo "exit $?")" '*quorum*exit 1' "$action fails and says why"
done
crash 2/state.d/team
ok 'a killed daemon is restarted without the root' wait_for 9 has_data 2 team
cluster start 2
cluster start 3
ok 'the partition is healthy when the root is back' wait_for 9 runs_on team 1 2 3

for i in 2 3; do crash "$i/agent"; crash "$i/state.d/team"; done
ok 'a partition without a quorum raises an alarm' wait_for 9 has_alarm partition-down
ok 'the root accepts writes' writes "$(host 2)"
nok 'the dead mount refuses writes' touch "$(host 2)/team/file"
umount -l "$(mount_of 2 team)"
nok 'and so does the bare mount point' touch "$(host 2)/team/file"
cluster partitions
ok 'the partition recovers' wait_for 9 runs_on team 1 2 3

heartbeat() { stat -c %y "$(host 1)/.partitions/team/alive/h1"; }
has_new_heartbeat() { local now; now=$(heartbeat) && [ "$now" != "$1" ]; }
gov freeze -m test "$(host 1)" > /dev/null
wait_for 4 has_new_heartbeat "$(heartbeat)" # this one may be from before the freeze (T6)
ok 'heartbeats continue while the root is frozen' wait_for 4 has_new_heartbeat "$(heartbeat)"
gov thaw "$(host 1)" > /dev/null

hung=$(cat "$DIR/3/agent.pid")
kill -STOP "$hung"
ok 'the report of an agent that hangs is not trusted' wait_for 15 host_state_is team 3 no-agent
kill -CONT "$hung"
ok 'until the agent continues' wait_for 9 runs_on team 1 2 3

mkdir -p "$tmp/local/dir"
mv "$tmp/local" "$(mount_of 4 team)"
ok 'a local directory at the target of the link is reported' wait_for 9 host_state_is team 4 failed
ok 'with an alarm' wait_for 9 has_alarm partition-degraded
mv "$(mount_of 4 team)" "$tmp/local"
ok 'which ends when the directory is moved away' wait_for 9 runs_on team 1 2 3

# ---- hosts come and go ----

label 4 db
ok 'a host that gets the label joins' wait_for 9 runs_on team 1 2 3 4
label 1 other
ok 'a host that loses the label leaves' wait_for 9 runs_on team 2 3 4
ok 'and erases its copy' test ! -e "$DIR/1/state.d/team"

crash 2/agent
crash 2/state.d/team
wait_for 9 host_state_is team 2 no-agent
label 3 other
is_held_back() { partition list --json | grep -q 'h3 is no longer selected, but stays'; }
ok 'a host stays while its vote is needed' wait_for 9 is_held_back
ok 'so the partition still accepts writes' writes "$(host 3)/team"
label 3 db
cluster partitions
wait_for 9 runs_on team 2 3 4

for i in 2 3 4; do label "$i" other; done
wait_for 9 field_is team '.hosts | any(.selected)' false
ok 'a partition whose label is gone is reported' wait_for 9 has_alarm partition-degraded
label 1 db
wait_for 9 host_state_is team 1 up
ok 'one new host does not replace three' wait_for 9 has_problem 'stays until 3'
for i in 2 3 4; do ok "host $i keeps its copy" has_data "$i" team; done
ok 'gov partition set shrinks the partition' partition set -y team --hosts db --timeout 3m
ok 'to an entirely new host' wait_for 9 runs_on team 1
ok 'with its data' has_data 1 team
for i in 2 3; do label "$i" db; done
wait_for 9 runs_on team 1 2 3
ok 'the recorded copies grow again' \
    wait_for 9 grep -q '"copies":3' "$(host 1)/.partitions/team/record"

crash 3/agent
crash 3/state.d/team
rm -r "$DIR/3/state.d/team"
cluster partitions
ok 'a host that lost its state directory joins again' wait_for 15 has_data 3 team
wait_for 9 runs_on team 1 2 3

label 4 db
wait_for 9 runs_on team 1 2 3 4
partition create solo --hosts host=h4 > /dev/null
partition create three --hosts host=h2,host=h3,host=h4 > /dev/null
gov member drain h3 --mount "$(host 4)/team"
wait_for 9 gov transfer --mount "$(host 4)/team" > /dev/null
gov member promote h3 --mount "$(host 4)/team"
like "$(gov leave --state "$(state 4)" 2>&1 < /dev/null)" \
    '*last copy of the partition solo*team loses its copy*three loses*has left*' \
    'gov leave names the partitions that it weakens'
ok 'a leader that leaves the root leaves the partition' wait_for 9 runs_on team 1 2 3
ok 'and erases its copy' wait_for 9 test ! -e "$DIR/4/state.d/team"
omits h4 0 'it is no member any more' gov members --mount "$(host 1)/team"
cluster kill 4
like "$(partition delete -y solo 2>&1; echo "exit $?")" '*may still have data*: h4.*exit 0' \
    'a host that is no longer in the root does not block a deletion'
wait_for 9 field_is three '.hosts | length' 2
is "$(partition delete -y --json three 2> /dev/null)" '{"ok":true,"unconfirmed_hosts":["h4"]}' \
    'and is named also after the partition has removed it, and in JSON'

# ---- damage to the table ----

nok 'rm refuses the link' rm "$(host 1)/team"
exits 1 'gov rm -r refuses the table' gov rm -r "$(host 1)/.partitions/team"
echo garbage > "$(host 1)/.partitions/team/record"
ok 'the agents repair a damaged record' wait_for 9 runs_on team 1 2 3
chown -R 1234 "$(host 1)/.partitions" 2> /dev/null
ok 'and a table that was given away' wait_for 9 runs_on team 1 2 3
gov rm -r "$(host 1)"/.partitions/team/{hosts,tokens,agents,alive}
ok 'the agents replace lost reports' wait_for 9 runs_on team 1 2 3
crash 3/agent
ok 'and a dead agent is still noticed' wait_for 5 host_state_is team 3 no-agent
rm "$(host 1)/.partitions/team/hosts/h3"

# ---- deletion ----

like "$(partition delete -y team --timeout 10s 2>&1; echo "exit $?")" \
    '*still have data of the partition team: h3.*exit 1' \
    'delete names the host that did not answer, although its report was lost'
ok 'the list shows which hosts have erased their copies' wait_for 9 host_state_is team 1 erased
is "$(field team .state)" deleting 'and leaves a stated state'
nok 'the link still refuses writes' mkdir -p "$(host 1)/team/config"
exits 1 'the name stays taken' partition create team --hosts db
for _ in 1 2 3; do
	cluster partitions
	crash 3/agent
done
cluster partitions
cp "$(host 1)/.partitions/team/record" "$tmp/old-record"
ok 'a second run finishes the deletion' partition delete -y team
for i in 1 2 3; do ok "host $i has erased its copy" is_erased "$i" team; done
ok 'the name can be used again' partition create team --hosts db
nok 'for an empty partition' test -e "$(host 1)/team/config/data"

cp "$(host 1)/.partitions/team/record" "$tmp/record"
gov put "$(host 1)/.partitions/team/record" < "$tmp/old-record"
exits 1 "deleting an earlier partition's record is no success while the hosts have data" \
    partition delete -y team --timeout 5s
gov put "$(host 1)/.partitions/team/record" < "$tmp/record"
ok 'and erases nothing' wait_for 9 runs_on team 1 2 3

mkdir -p "$(mount_of 1 hides)/dir"
partition create hides --hosts host=h1 > /dev/null
ok 'local files below the mount point do not block a deletion' partition delete -y hides
ok 'and are kept' test -d "$(mount_of 1 hides)/dir"
show_agents
done_testing
