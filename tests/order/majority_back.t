#!/usr/bin/env bash
# A host comes back, and with it the majority: who has more of the log is elected at once,
# though it has long been trying in vain, and its next timeout is a minute away.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
# It stands once, a heartbeat after its own link is up: the other one's must be up by then.
CLUSTER_CONF="election_ms = 60000
heartbeat_ms = 500
session_ttl_ms = 600000" cluster_up 3
leader=$(cluster leader)
stays=$((leader % 3 + 1)) late=$(((leader + 1) % 3 + 1))
is_role() { gov status --json --state "$(state "$1")" | grep -q "\"role\": *\"$2\""; }

cluster kill $late
echo new > "$(host "$leader")/config/f"
wait_for 5 grep -qsx new "$(host $stays)/config/f"
cluster kill "$leader"
ok "the last one stands, alone" wait_for 3 is_role $stays candidate
cluster start $late
ok "and leads when another one is back" wait_for 3 is_role $stays leader
ok "who gets what it lacks" wait_for 3 grep -qsx new "$(host $late)/config/f"
done_testing
