#!/usr/bin/env bash
# What an isolated observer and a voter without a quorum report, and the history of those alarms.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setfattr
cluster_up 2
cluster add observer > /dev/null || bail_out "no observer joins"

on() { gov "${@:2}" --state "$(state "$1")"; }
recorded() { on "$1" health --history --json | jq -es "any($2)" > /dev/null; }
partition() { fault 3 net_drop_in "$1" && fault 3 net_drop_out "$1"; }

touch "$(host 3)/status/i"
setfattr -n gov.lifetime -v session "$(host 3)/status/i"
is_lost() { [ "$(on 1 services . --json | jq -r '.host + " " + .cause')" = "h3 host-lost" ]; }

partition -1
ok "an isolated observer records its alarm" \
    wait_for 90 recorded 3 '.name == "isolated.h3" and .level == "critical" and .ended_s == null'
is "$(on 3 health --json | jq -c '.findings | map(select(.host != "h3" or .code == "no-majority"))')" \
    '[]' "it raises no alarm about the cluster"
omits recover 2 "and does not advise recovery" on 3 health
omits recover 8 "... nor does gov status" on 3 status
ok "the voters list its instance as lost" wait_for 90 is_lost
partition 0
ok "the end of the alarm is recorded" \
    wait_for 90 recorded 3 '.code == "isolated" and .ended_s > .since_s'
wait_for 60 jq -e 'any(.code == "isolated" and .ended_s)' "$(state 3)/alarm-history" > /dev/null
cluster restart 3
like "$(on 3 health --history)" "*critical  isolated: observer h3 *" "history survives a restart"

both_vote() { [ "$(on 1 status --json | jq .alive)" = 2 ]; }
wait_for 60 both_vote
cluster kill 2
ok "alarms are recorded without a quorum" \
    wait_for 90 recorded 1 '.code == "no-majority" and .ended_s == null'
is "$(on 1 status | awk '$1 == "h2" { print $3 }')" unreachable "a dead voter is not shown online"
done_testing
