#!/usr/bin/env bash
# O6, O7: with different faults on two of three voters nothing can commit.  Every running
# host must then refuse writes and report critical health, and recover when the faults end.
#
#   fault_pairs.t [FAULT:FAULT... | all]
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

faults=(dead paused disk_full disk_error disk_hung no_receive no_send)
pairs=("$@")
case $* in
'') pairs=(disk_full:dead no_send:disk_hung) ;;
all)
	pairs=()
	for i in "${!faults[@]}"; do
		for second in "${faults[@]:i+1}"; do pairs+=("$second:${faults[i]}"); done
	done
	;;
esac

writes() { echo data | timeout -s KILL 60 gov put "$(host "$1")/config/from$1" 2> /dev/null; }
is_critical() {
	gov health --state "$(state "$1")" > "$tmp/health.$1"
	[ $? = 2 ]
}
is_usable() { writes "$1" && ! is_critical "$1"; }
# The log notices a full disk only when it needs another segment.
fills_log() {
	head -c 1000000 /dev/urandom | gov put "$(host "$healthy")/config/large"
	test -e "$(host "$1")/.gov/alarms/disk.h$1"
}

set_fault() { # HOST FAULT 1|0
	case $2:$3 in
	dead:1) cluster kill "$1" ;;
	dead:0) cluster start "$1" ;;
	paused:1) kill -STOP "$(cluster pid "$1")" ;;
	paused:0) kill -CONT "$(cluster pid "$1")" ;;
	disk_full:1) fault "$1" wal_write_enospc 1 && wait_for 10 fills_log "$1" ;;
	disk_full:0) fault "$1" wal_write_enospc 0 ;;
	disk_error:*) fault "$1" wal_write_eio $(($3 * 1000000)) ;;
	disk_hung:*) fault "$1" wal_sync_hold "$3" ;;
	no_receive:*) fault "$1" net_drop_in $((-$3)) ;;
	no_send:*) fault "$1" net_drop_out $((-$3)) ;;
	*) false ;;
	esac || bail_out "cannot set $2 to $3 on host $1"
}

CLUSTER_CONF="write_timeout_ms = 1000
session_ttl_ms = 3000" cluster_up 3
observer=$(cluster add observer)

# The healthy voter is the leader in the first round; then the roles rotate.
round=$((GOV_SEED - 1))
for pair in "${pairs[@]}"; do
	healthy=$((($(cluster leader) - 1 + round++) % 3 + 1))
	a=$((healthy % 3 + 1)) b=$(((healthy + 1) % 3 + 1))
	fault_a=${pair%:*} fault_b=${pair#*:}
	# A disk can only be filled while the cluster still commits.
	[ "$fault_b" != disk_full ] || fault_b=$fault_a fault_a=disk_full
	set_fault $a "$fault_a" 1
	[ "$fault_a" != disk_full ] || ok "$pair: a voter with a full disk is not a spare" \
	    wait_for 5 test -e "$(host $healthy)/.gov/alarms/no-spare"
	set_fault $b "$fault_b" 1
	running=("$healthy" "$observer")
	[[ $fault_a == @(dead|paused) ]] || running+=("$a")
	[[ $fault_b == @(dead|paused) ]] || running+=("$b")

	nok "O7: $pair: the first write fails" writes $healthy
	for h in "${running[@]}"; do
		ok "O6: $pair: host $h reports critical health" wait_for 5 is_critical "$h"
		nok "O7: $pair: host $h refuses writes" writes "$h"
	done
	for h in $healthy "$observer"; do
		nok "$pair: host $h does not blame its own disk" \
		    test -e "$(host "$h")/.gov/alarms/disk.h$h"
	done

	set_fault $a "$fault_a" 0
	set_fault $b "$fault_b" 0
	for h in 1 2 3 "$observer"; do
		ok "O6: $pair: host $h recovers by itself" wait_for 10 is_usable "$h"
	done
done
ok "all hosts have the same tree" wait_for 10 same 1 2 3 "$observer"
done_testing
