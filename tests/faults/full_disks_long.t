#!/usr/bin/env bash
# L4: when all disks fill up, running programs keep their locks and registrations.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disks.sh"
. "$GOV_SRC/tests/faults/victim.sh"
need_mounts
need fallocate flock setfattr python3
need_disks
CLUSTER_CONF='session_ttl_ms = 10000
write_timeout_ms = 2000' cluster_up 3
states_on_disks 1 2 3

fill() { fallocate -l 1T "$(state "$1")/filler" 2> /dev/null; }
# Space is reserved in advance, so a full disk takes effect only after more data.
uses_reserve() {
	head -c 1000000 /dev/urandom | gov put "$(host "$leader")/config/large" 2> /dev/null
	gov health --state "$(state "$1")" | grep -q "h$1: the disk is full"
}
renewals() { metric "$(cluster leader)" govfs_renewals; }
renewals_reach() { (($(renewals) >= $1)); }

leader=$(cluster leader) other=$((leader % 3 + 1)) third=$((other % 3 + 1))
start_victim_programs "$other" "$leader" 600
fill "$other"
fill "$third"
wait_for 10 uses_reserve "$other"
fill "$leader"
# Three hosts renew three times per TTL.
ok "sessions are renewed for longer than their TTL" wait_for 10 renewals_reach $(($(renewals) + 12))
for i in 1 2 3; do rm "$(state "$i")/filler"; done
cluster ready
sync_host "$peer"
check_service "all disks full"
omits 'was not renewed' 0 "no session has ended" cat "$DIR"/?/log
kill_victim_programs
check_sick_waiter "all disks full"
stop_victim_programs
done_testing
