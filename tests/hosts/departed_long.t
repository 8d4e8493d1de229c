#!/usr/bin/env bash
# What waits for a disposable host whose session has ended, and what does not.
# shellcheck disable=SC2317,SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/fleet.sh"
fleet_up
web=$(host 1)/config/web steps=$(host 1)/steps
for i in 4 5 6; do add_node $i; start_services $i; done
cluster add observer > /dev/null
start_services 7
revive() { for i; do boot_node "$i"; start_services "$i"; done; }
background() { gov "$1" --mount "$(host 1)" "${@:2}" &> "$tmp/out" & job=$!; }
is_on() { grep -qsx "$3" "$steps/$1/on.a$2"; }
# A program that blocks on one host while $tmp/hold exists.
holding() { echo "while [ \$NODE = $1 ] && [ -e $tmp/hold ]; do sleep 0.1; done"; }

# ---- a host is killed in the middle of a step ----

touch "$tmp/hold"
background step --hosts web --batch 1 middle -- run "$(holding 5)"
wait_for 6 is_on middle 5 running
kill_node 5
rm "$tmp/hold"
ok 'R5: the next host takes its place in the batch' wait $job
said '*skipped disposable hosts that are offline: a5*' 'and the command names it'
ok 'its state is lost, as for any host' is_in_state 5 lost

works 'health is OK' health
said '*notice: disposable hosts were lost*: a5*' 'and names the host'
works 'R9: sync --loaded skips it' sync --loaded "$web" -w 2m
said '*skipped the disposable host a5*' 'and names it'
works 'a new step skips it' step --hosts web --json later -- run true
said '*"skipped_hosts":?"a5"*' 'and lists it'
exits 1 'a step for that host alone fails' run step --hosts host=a5 alone -- run true
works 'a rollout skips it' rollout "$web/site" <(echo 1) --rings 30%,all --wait 1s
said '*(hosts: a4 a6)*skipped*: a5*all reachable hosts*' 'in its percentage, and names it'

revive 5
works 'a host that returns catches up' sync --loaded "$web" -w 2m --json
is "$(jq -c '[(.reloaders | length), .skipped_hosts]' "$tmp/out") $(cat "$DIR/5/loaded")" \
    '[4,null] 1' 'and counts again'
exits 4 'a step that skipped it does not pass for complete' \
    run step --hosts web middle -- run "$(holding 5)"

# ---- a step that reboots its hosts ----

touch "$tmp/hold"
background step --hosts web --batch 1 reboot -- run "$(holding 5)"
wait_for 6 is_on reboot 5 running
stop_node 5
wait_for 6 is_in_state 5 left
gov sync --all --mount "$(host 1)" &> /dev/null
nok 'R5: a host that stops cleanly during the program keeps its place' is_on reboot 6 '.*'
rm "$tmp/hold"
revive 5
ok 'and the step goes on when it returns' wait $job
ok 'with its result' is_on reboot 5 'done'

# ---- scaling in during a step ----

touch "$tmp/hold"
background step --hosts host=a4,host=a5 --timeout 1m scaled -- run "$(holding 5)"
wait_for 6 is_on scaled 5 running
stop_node 5
rm "$tmp/hold"
ok 'R5: without a batch, a step skips a host that stops cleanly during the program' wait $job
said '*skipped disposable hosts that are offline: a5*' 'and names it'
revive 5

touch "$tmp/hold"
background step --hosts host=a5,host=a6 --batch 1 undone -- run "$(holding 5)"
wait_for 6 is_on undone 5 running
stop_node 5
rm "$tmp/hold"
run step --withdraw undone
wait $job
wait_for 6 is_in_state 5 left
works 'the undo of a stopped host does not block --again' \
    step --hosts host=a5,host=a6 --again undone -- run true
revive 5

# ---- a version that kills its hosts ----

rollout_is() { [ "$(gov rollout --status --json "$web/site" | jq -r "$1")" = "$2" ]; }
has_new() { rollout_is "[.hosts[] | select(.version == \"new\") | .name] | join(\" \")" "$1"; }
background rollout "$web/site" <(echo 2) --rings 10%,all --wait 1h
wait_for 6 has_new a4
kill_node 4
ok 'the next host replaces a lost canary' wait_for 6 has_new a5
kill_node 5
kill_node 7
exits 1 'a rollout that loses that one too is rolled back' wait $job
said '*a[45] was lost*' 'for that reason'

# ---- a permanent host ----

wait_for 6 is_in_state 7 lost
exits 1 'a lost permanent observer fails health' run health
said '*host-down: h7*' 'with an alarm'
exits 1 'R9: and sync --loaded' run sync --loaded "$web" -w 1s
exits 1 'R5: and a step' run step --hosts host=h7,host=a6 --timeout 2s permanent -- run true
done_testing
