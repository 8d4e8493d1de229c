#!/usr/bin/env bash
# An observer whose first request on a new connection is lost still catches up.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
pid=$(cluster pid 4)
connections() { ss -Htnp state established | awk -v pid="pid=$pid," 'index($0, pid) { print $3 }'; }
has_new_connection() { connections | grep -qvxFf "$tmp/seen"; }
reconnects() { connections > "$tmp/seen" && wait_for 5 has_new_connection; }

fault 4 net_drop_in -1 && fault 4 net_drop_out -1
ok "the observer gives up on its upstream host" reconnects
fault 4 net_drop_in 0
reconnects
ok "and on a host that has not heard its first request" reconnects
fault 4 net_drop_out 0
echo new > "$(host 1)/config/f"
ok "the observer receives later commits" wait_for 10 grep -qs new "$(host 4)/config/f"
done_testing
