#!/usr/bin/env bash
# L1: an observer's request for a session waits in a relay, and commits after the observer has
# restarted and taken a lock.  It must not end the newer session.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need flock
patient_up 3
cluster add observer > /dev/null && cluster ready 60
wait_for 10 uses_newest_level 1
leader=$(cluster leader)
relay=$((leader % 3 + 1))
relay_pid=$(cluster pid $relay)
: > "$(host "$leader")/config/lock"

n_sessions() { grep -c 'session: .* is open' "$DIR/4/log"; }
has_session() { [ "$(n_sessions)" -gt "$before" ]; }
restart() { before=$(n_sessions) && cluster kill 4 && cluster start 4; }
# The observer chooses its upstream at random.
is_stuck_in_relay() { restart && ! poll_for_a_second has_session; }
poll_for_a_second() { for _ in $(seq 20); do "$@" && return; sleep 0.05; done; false; }

fault $relay net_drop_out -1
wait_for 10 is_stuck_in_relay
kill -STOP "$relay_pid"
restart
wait_for 10 has_session
exec 7< "$(host 4)/config/lock" && flock 7
kill -CONT "$relay_pid"
fault $relay net_drop_out 0
# The relay forwards commands in order, so this one follows the delayed request.
wait_for 10 mkdir "$(host $relay)/config/after"
nok 'L1: the lock of the newer session is still held' flock -n "$(host "$leader")/config/lock" true
omits 'was ended by the cluster' 0 'and that session was not ended' cat "$DIR/4/log"
exec 7<&-
done_testing
