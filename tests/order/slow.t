#!/bin/bash
# O4: a replay that is late but moves, as behind a restart on a busy host, is not stuck.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock
patient_up 2 -o strict
a=$(host 1)/config b=$(host 2)/config

n=0
# shellcheck disable=SC2317
one_more_and_shown() { echo $((++n)) > "$a/register" && test -s "$b/register"; }

: > "$a/register"
exec {lock}< "$b/register"
fault 2 replay_delay_ms 3000
ok "the other host follows, three seconds late" wait_for 5 one_more_and_shown
flock "$lock" &
is "$(cat "$b/register")" "$n" "O4: a strict open waits for it"
ok "O3: so does a lock" wait $!

fault 2 replay_hold 1
echo never > "$a/register"
like "$(cat "$b/register" 2>&1)" '*Input/output error' "O4: but not for one that stands still"
fault 2 replay_delay_ms 0
fault 2 replay_hold 0
exec {lock}<&-
done_testing
