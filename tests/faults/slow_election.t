#!/usr/bin/env bash
# Voters whose writes take longer than the election timeout still elect a leader.
# tests/sim/group/elections.c has the other combinations of disks and failures.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3

find_roles() { leader=$(cluster leader) other=$((leader % 3 + 1)) third=$((other % 3 + 1)); }
put() { now_ms | gov put "$(host "$1")/config/f" > /dev/null 2>&1; }
has_new_leader() { grep -qx "leader=h[$other$third]" "$(host "$other")/.gov/health"; }

find_roles
fault "$third" wal_sync_delay_ms 1500
began=$(now_ms)
cluster kill "$leader"
ok "O6: a fast and a slow voter elect a leader" wait_for 6 has_new_leader
ok "wal_sync_delay_ms has delayed the vote" test $(($(now_ms) - began)) -ge 1500
ok "O6: and commit" wait_for 6 put "$other"
fault "$third" wal_sync_delay_ms 0
cluster start "$leader"
cluster ready

find_roles
for i in 1 2 3; do fault "$i" wal_sync_delay_ms 700; done
cluster kill "$leader"
ok "O6: a leader that was elected on slow disks commits" wait_for 6 put "$other"
done_testing
