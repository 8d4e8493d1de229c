#!/usr/bin/env bash
# A replacement of the state makes a new mount, so it must keep the record of lost watchers.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3
cluster_up 3
. "$GOV_SRC/tests/operating/lost_watchers.sh"

start_watcher proxy
cluster kill 2
cluster kill 3
wait_for 10 test -e "$(host 1)/.gov/alarms/no-majority.h1"
ok 'gov recover replaces the state' \
    gov recover --from-this-host --yes --state "$(state 1)" > /dev/null
cluster start 1
ok 'gov health names the watcher afterwards' wait_for 5 names "$watcher"

# A container that moves to another cluster replaces its state directory itself.
mkdir "$tmp"/state{,.next}
touch "$tmp"/{state/lost-watchers,state.next/identity}
GOV_STATE=$tmp/state next_state=$tmp/state.next volume=$tmp bash -euc "log() { :; }
    $(sed -n '/^switch_state()/,/^}/p' "$GOV_SRC/examples/deploy/govfs-container"); switch_state"
is "$(ls "$tmp/state")" $'identity\nlost-watchers' 'govfs-container keeps the record too'
done_testing
