#!/usr/bin/env bash
# A voter with a hung disk serves reads, blocks no lock, and does not lead.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/faults/victim.sh"
need_mounts
need flock setfattr python3
# No session ends by itself here, so only a release can free a lock.
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 3000' cluster_up 3

find_roles() { leader=$(cluster leader) other=$((leader % 3 + 1)) third=$((other % 3 + 1)); }
put() { now_ms | gov put "$(host "$1")/config/f" 2> /dev/null; }
make_leader() { wait_for 10 gov transfer "h$1" --state "$(state "$1")"; }
on_all() { for i in 1 2 3; do fault "$i" "$@"; done; }
is_hung() { gov health --json --state "$(state "$1")" | grep -q 'not completing writes'; }
is_read_only() { ! (: >> "$(host "$1")/config/f") 2> /dev/null; }
resignations() { matching -c 'giving up leadership' "$DIR/$1/log"; }

find_roles
put "$leader"
start_victim_programs "$other" "$leader" 3
fault "$other" wal_sync_hold 1
put "$leader"
wait_for 10 is_read_only "$other"
ok "O6: a host with a hung disk serves reads" grep -q . "$(host "$other")/config/f"
kill_victim_programs
check_victim_programs "hung disk"
check_service "hung disk"
nok "L1: its waiter has not run" test -e "$tmp/sick_waiter$round"
fault "$other" wal_sync_hold 0
check_sick_waiter "hung disk"
stop_victim_programs

cluster ready
find_roles
start_victim_programs "$other" "$third" 60
on_all wal_sync_hold 1
put "$leader"
wait_for 10 is_read_only "$other"
on_all wal_sync_hold 0
cluster ready
wait_for 10 put "$third"
check_service "all disks hung"
ok "L2: and the queue is unchanged" has_waiters 2
kill_victim_programs
stop_victim_programs

# An idle host learns that its disk hangs from the write of a new term.
find_roles
fault "$other" wal_vote_hold 1
make_leader "$third"
ok "O6: a host whose disk hangs in an election reports that" wait_for 10 is_hung "$other"
ok "O6: and serves reads" grep -q . "$(host "$other")/config/f"
fault "$other" wal_vote_hold 0
ok "it recovers with its disk" wait_for 10 put "$other"

# The third voter needs a checkpoint, which the leader cannot make.
find_roles
cluster kill "$third"
for _ in $(seq 16); do head -c 1000000 /dev/urandom | gov put "$(host "$leader")/config/big"; done
make_leader "$leader"
fault "$leader" checkpoint_delay_ms 600000
fault "$leader" wal_sync_hold 1
cluster start "$third"
ok "O6: a leader with a hung disk is replaced while a voter catches up" wait_for 10 put "$other"
fault "$leader" checkpoint_delay_ms 0
fault "$leader" wal_sync_hold 0
wait_for 10 same 1 2 3

make_leader "$leader"
before=$(resignations "$leader")
fault "$leader" wal_sync_delay_ms 1250
put "$other"
fault "$leader" wal_sync_delay_ms 0
is "$(resignations "$leader")" "$before" "O6: a host that has just resigned waits out a short stall"
make_leader "$leader"
fault "$leader" wal_sync_hold 1
ok "O6: but not a hung disk" wait_for 10 put "$other"
fault "$leader" wal_sync_hold 0
ok "all hosts have the same tree" wait_for 10 same 1 2 3
done_testing
