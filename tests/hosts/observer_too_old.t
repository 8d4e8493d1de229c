#!/usr/bin/env bash
# An observer that is too old for the cluster's feature level says so, and stops asking for data.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
cluster_up 1
cluster add observer > /dev/null || bail_out "no observer joins"
health() { gov health --state "$(state 2)"; }
says_too_old() { [[ $(health) == *'too old'* ]]; }
echo old > "$(host 1)/config/file"
sync_host "$(host 2)"

cluster kill 2
fault 1 level_ahead 1
echo new > "$(host 1)/config/file"
cluster start 2
ok 'the observer notices the level' wait_for 10 says_too_old
like "$(health)" '*isolated*too old for cluster feature level [0-9]*upgrade govfs*' \
    'its alarm names the cause and the remedy'
omits 'network|reach' 2 'no alarm blames the network' health
like "$(gov put "$(host 2)/config/file" <<< refused 2>&1)" '*too old*' \
    'a refused write names the same cause'
is "$(grep -c 'too old for cluster feature level' "$DIR/2/log")" 1 'the log has it once'
is "$(cat "$(host 2)/config/file" 2> /dev/null)" old 'it takes no further data'

fault 1 level_ahead 0
cluster restart 2
ok 'a reload with a program that supports the level ends that' cluster ready 60
is "$(sync_host "$(host 2)" && cat "$(host 2)/config/file")" new 'and the observer catches up'
done_testing
