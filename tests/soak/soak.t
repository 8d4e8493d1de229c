#!/usr/bin/env bash
# F1 to F6, O1 to O9, L1, W1 to W3: what clients on several hosts are told, while all
# kinds of faults come together, has one order that explains it; see soak.py.
#
#   soak.t [SEED...]    repeats the rounds of those seeds
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need bridge flock ip nft nsenter python3
. "$GOV_SRC/tests/faults/inject.sh"
hosts=${SOAK_HOSTS:-3}
export STRICT_HOSTS="2 4"

can_hang_disks() {
	losetup -f > /dev/null 2>&1 || return
	[ -w /sys/fs/cgroup/blkio/blkio.throttle.write_bps_device ] ||
	    grep -qsw io /sys/fs/cgroup/cgroup.subtree_control
}
# An interrupted round may leave a disk hung, and its daemon could then not be killed.
# shellcheck disable=SC2317 # by the trap
soak_down() {
	local status=$? i
	for i in $on_disks; do limit_writes "$i" bps 0; done
	(exit $status)
	faults_down
}

if can_hang_disks; then
	DISK_SIZE=4G
	faults_up $((hosts + 1)) # one for who joins
	export SOAK_CGROUP=$cgroup
else
	net_up $((hosts + 1))
	skip "no loop devices or I/O limits; a fault point stands in for hung disks"
fi
export CLUSTER_CONF="session_ttl_ms = 3000
write_timeout_ms = 2000"
cluster_up "$hosts"
if [ -n "${SOAK_CGROUP:-}" ]; then
	# shellcheck disable=SC2046
	states_on_disks $(seq "$hosts")
	trap soak_down EXIT
fi
# What takes seconds of a round, and leaves nothing for the rest of it, is for long runs.
[ "${SOAK_SECONDS:-0}" -gt 180 ] || export SOAK_FAULTS="${SOAK_FAULTS:-kill,crash,lose \
store,behind,stop,replace,checkpoint,cut,deaf,mute,apart,loss,delay,clock,disk full,disk \
slow,disk hung,hung locks,large,slices}"
run_actors soak/soak.py "$@"
done_testing
