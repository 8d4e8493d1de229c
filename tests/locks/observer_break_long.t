#!/usr/bin/env bash
# L7: the notice of a break reaches an observer that applies no entries, also from a new leader.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock
CLUSTER_CONF='session_ttl_ms = 600000' cluster_up 3
cluster add observer > /dev/null && cluster ready 60
leader=$(cluster leader)
next=$((leader % 3 + 1))
A=$(host "$leader")

has_ended() { [ ! -d "/proc/$(< "$tmp/$1")" ]; }
is_free() { flock -n "$A/locks/$1" true; }
leads() { gov transfer --state "$(state "$1")" "h$1" > /dev/null; [ "$(cluster leader)" = "$1" ]; }
for name in forced broken missed other; do
	gov lock "$(host 4)/locks/$name" -- sh -c 'echo $$ > "$0"; exec sleep 3000' "$tmp/$name" \
	    2> /dev/null &
	wait_for 10 test -s "$tmp/$name"
done
fault 4 apply_slices -1
gov put "$A/config/backlog" <<< 1

gov lock --break --force "$A/locks/forced"
ok 'L7: a forced break ends the command' wait_for 10 has_ended forced
ok 'L7: a break returns' timeout 100 gov lock --break "$A/locks/broken" 2> /dev/null
ok 'L1: after the command has ended' has_ended broken

fault 4 net_drop_in -1
gov lock --break --force "$A/locks/missed"
wait_for 10 leads $next
fault 4 net_drop_in 0
ok 'L7: the next leader repeats a notice that was lost' wait_for 10 has_ended missed
nok 'the observer has applied none of this' test -e "$(host 4)/config/backlog"
fault 4 apply_slices 0
nok 'its other lock stays' is_free other
kill "$(< "$tmp/other")"
done_testing
