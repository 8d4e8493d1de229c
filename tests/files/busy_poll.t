#!/usr/bin/env bash
# govfsd polls only after a local reader's request, and only while that finds the next one.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 taskset
[ "$(nproc)" -gt 1 ] || skip_all 'needs two processors'
! grep -qs '^[0-9]' /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu/cpu.cfs_quota_us ||
    skip_all 'this container has a CPU quota'
patient_up 2
file=$(host 1)/config/f
echo x > "$file"

polls_during() { # COMMAND...
	local before
	before=$(metric 1 govfs_busy_polls) && "$@" && echo $(($(metric 1 govfs_busy_polls) - before))
}
open_file() { # TIMES PAUSE_S
	python3 -c 'import os, sys, time
for _ in range(int(sys.argv[2])):
    os.close(os.open(sys.argv[1], os.O_RDONLY))
    float(sys.argv[3]) and time.sleep(float(sys.argv[3]))' "$file" "$@"
}
read_quickly() { open_file 6000 0; }
change_remotely() {
	for n in $(seq 30); do echo "$n" > "$(host 2)/config/new$n"; done
	gov sync --state "$(state 1)" > /dev/null
}

ok 'govfsd polls for a reader' test "$(polls_during read_quickly)" -gt 0
cluster restart 1
is "$(polls_during change_remotely)" 0 'it does not poll for the replay or the network'
ok 'it stops polling while that finds nothing' test "$(polls_during open_file 300 0.002)" -le 20

# The quota is on the parent of govfsd's cgroup, as on a systemd slice.
group=/sys/fs/cgroup/govtest.$$ quota=cpu.max
[ ! -d /sys/fs/cgroup/cpu ] || group=/sys/fs/cgroup/cpu/govtest.$$ quota=cpu.cfs_quota_us
if mkdir -p "$group/daemon" 2> /dev/null && [ -e "$group/$quota" ]; then
	echo 150000 > "$group/$quota"
	cluster pid 1 > "$group/daemon/cgroup.procs"
	cluster restart 1
	is "$(polls_during read_quickly)" 0 'it does not poll under a CPU quota'
	cluster down
else
	skip 'cannot make a cgroup with a CPU quota'
	cluster down
fi
[ ! -d "$group" ] || wait_for 5 rmdir "$group/daemon" "$group"

cluster up 2
printf '[host]\nbusy_poll = off\n' >> "$(cluster conf 1)"
cluster restart 1
is "$(polls_during read_quickly)" 0 'busy_poll = off turns it off'
sed -i '/^busy_poll/d' "$(cluster conf 1)"
taskset -acp "$(python3 -c 'import os; print(min(os.sched_getaffinity(0)))')" "$(cluster pid 1)" > /dev/null
cluster restart 1
is "$(polls_during read_quickly)" 0 'it does not poll with one processor'
done_testing
