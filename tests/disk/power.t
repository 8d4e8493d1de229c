#!/usr/bin/env bash
# O1, O2: hosts lose their power under load.  What their file systems had not
# written by then is gone; what was acknowledged stays, and the hosts come back.
#
# Each has its state on an ext4 of its own, which is shut down at once, as by a
# power cut.  (EXT4_IOC_SHUTDOWN: 0 writes all that waits first, 1 the journal,
# 2 nothing.)  POWER_ROUNDS: how often (4); POWER_SEED: the same order again.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
. "$GOV_SRC/tests/disks.sh"
need_mounts
need python3
rounds=${POWER_ROUNDS:-4}
RANDOM=${POWER_SEED:=$((RANDOM + 1))}

shut_down() {
	python3 - "$(state "$1")" "$2" <<-'PY'
	import fcntl, os, struct, sys
	fd = os.open(sys.argv[1], os.O_RDONLY)
	fcntl.ioctl(fd, 0x8004587d, struct.pack('I', int(sys.argv[2])))
	PY
}
power_off() {
	shut_down "$1" $((RANDOM % 3)) || bail_out "this kernel can't do that"
	cluster kill "$1" 2>/dev/null || : # it may have ended by itself
}
power_on() {
	disk_anew "$1"
	disk_on "$1"
	cluster start "$1"
}

need_disks
cluster_up 3
states_on_disks 1 2 3
diag "POWER_SEED=$POWER_SEED"

writers_begin 1 2 3
for round in $(seq "$rounds"); do
	acked_grow $((RANDOM % 60)) ||
	    bail_out "round $round: no write is accepted any more"
	case $((round % 3)) in
	0) victims="1 2 3" ;;
	1) victims=$((RANDOM % 3 + 1)) ;;
	2) victims="1 $((RANDOM % 2 + 2))" ;;
	esac
	for i in $victims; do power_off "$i"; done
	for i in $victims; do power_on "$i"; done
	ok "round $round: without power: $victims; then all take writes again" \
	    cluster ready 60
done
writers_end
diag "$(acked) writes were acknowledged"

ok "O2: all hosts end in the same state" wait_for 15 same 1 2 3
for i in 1 2 3; do
	for h in 1 2 3; do
		ok "O1: host $h has what host $i was told is durable" \
		    has_acked "$i" "$h"
	done
done
nok "no log was found damaged" grep -h quarantined "$DIR"/[123]/log
done_testing
