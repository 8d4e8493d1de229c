#!/usr/bin/env bash
# A candidate stops waiting for a voter with a hung disk when the restarted leader can vote instead.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF=$'session_ttl_ms = 600000\nwrite_timeout_ms = 600000' cluster_up 3

leader=$(cluster leader)
candidate=$((leader % 3 + 1)) hung=$(((leader + 1) % 3 + 1))
term() { sed -n 's/^term=//p' "$(host "$candidate")/.gov/health"; }
has_stood() { [ "$(term)" -gt "$old_term" ]; }
has_leader() { grep -qx "leader=h[$leader$candidate]" "$(host "$candidate")/.gov/health"; }

# With the shorter log, this host cannot be the candidate.
fault "$hung" net_drop_in -1
echo before > "$(host "$candidate")/config/f"
fault "$hung" wal_vote_hold 1
old_term=$(term)
cluster kill "$leader"
fault "$hung" net_drop_in 0
ok 'the candidate asks for votes' wait_for 6 has_stood
cluster start "$leader"
ok 'O6: the two healthy voters elect a leader' wait_for 6 has_leader
fault "$hung" wal_vote_hold 0
ok 'O6: and commit' gov put "$(host "$candidate")/config/f" <<< after > /dev/null
done_testing
