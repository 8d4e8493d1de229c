#!/bin/bash
# O3: an open that has waited too long for the replay goes on with what is there.  That
# is a file, also where the name is given to one new file after the other.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 2
a=$(host 1)/config b=$(host 2)/config

publish() { echo "$1" > "$a/new" && mv "$a/new" "$a/register"; }

publish 0
sync_host "$(host 2)"
is "$(cat "$b/register")" 0 "the other host has the name"

# Longer than both walks of an open wait, and the name changes during each.
fault 2 replay_delay_ms 5000
n=0
# shellcheck disable=SC2317
one_more_and_shown() { publish $((++n)) && [ "$(cat "$b/register")" != 0 ]; }
ok "it follows, late" wait_for 5 one_more_and_shown
mkdir "$b/own" # its answer has opens wait for all before it
ok "O3: a name that is always there can be opened" grep -qx '[0-9]*' "$b/register"
ok "O3: which is counted" test "$(metric 2 govfs_parked_late)" -gt 0
fault 2 replay_delay_ms 0
ok "the hosts are equal" wait_for 10 same 1 2
done_testing
