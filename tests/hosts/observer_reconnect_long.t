#!/usr/bin/env bash
# An observer whose first request on a new connection is lost still catches up.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
fault 4 net_drop_in -1 && fault 4 net_drop_out -1
sleep 3 # it gives up on its upstream host
fault 4 net_drop_in 0
sleep 2 # and connects to another, which does not hear it
fault 4 net_drop_out 0
echo new > "$(host 1)/config/f"
ok "the observer receives later commits" wait_for 10 grep -qs new "$(host 4)/config/f"
done_testing
