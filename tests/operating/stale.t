#!/usr/bin/env bash
# A host is "ok" only while it can confirm that it is up to date.  See also stale_long.t.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/stale.sh"
need_mounts
need curl jq
patient_up 1
cluster add observer > /dev/null
cluster add observer > /dev/null
link=$(cluster web 2)
cluster ready 60
cat "$(host 3)"/config/* &> /dev/null # its kernel now has to be told of changes

fault 2 apply_slices -1
fault 3 replay_hold 1
echo new | gov put "$(host 1)/config/f" > /dev/null
ok 'a host that applies nothing says lagging' wait_for 3 says 2 lagging
ok 'so does a host whose mount shows nothing new' wait_for 3 says 3 lagging
is "$(head -n 1 "$(host 3)/.gov/health")" lagging 'also in .gov/health'
ok 'the healthy host stays ok' says 1 ok
for i in 2 3; do
	is "$(gov health --json --state "$(state $i)" | jq -r '[.findings[] | .level + " " + .code] |
	    unique | join(", ")')" 'warning lagging' "h$i has only the warning lagging"
done
ok '/healthz is unaffected' curl -fsS --noproxy '*' -o /dev/null "${link%%/#*}/healthz"

fault 2 apply_slices 0
fault 3 replay_hold 0
ok 'both are ok again once they have caught up' wait_for 3 all_say ok 2 3
done_testing
