#!/usr/bin/env bash
# O12: an observer's tail file under kills at each step, power failures and a full disk.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disks.sh"
. "$GOV_SRC/tests/disk/observer_tail.sh"
need_mounts
need python3 strace
need_disks
pair_up
states_on_disks 2

# EXT4_IOC_SHUTDOWN drops all that was not synced.
power_failure() {
	python3 -c 'import fcntl, os, struct, sys
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack("I", 2))' "$(state 2)"
	cluster kill 2 2> /dev/null
	disk_anew 2 && disk_on 2
}
restart_alone() { cluster kill 1 && power_failure && cluster start 2; }
is_sound() { gov fsck "$(state 2)" > "$tmp/fsck" || { diag "$(cat "$tmp/fsck")" && false; }; }
# kill_at CALL STRACE_ARGUMENTS...: kills at the first such system call on the file
kill_at() {
	timeout 60 strace -f -o "$tmp/trace" -e "inject=$1:signal=KILL" "${@:2}" 2> "$tmp/strace"
	grep -q 'killed by SIGKILL' "$tmp/trace"
} 2> /dev/null
has_checkpoints() { [ "$(metric 2 govfs_checkpoints)" -gt "$1" ]; }
is_small() { [ "$(stat -c %s "$tail_file")" -lt 1000000 ]; }

# ---- writing: the first block after a start also truncates the file ----

for call in fsync pwrite64 fdatasync close; do
	cluster restart 2
	rm -f "$tmp/strace"
	kill_at "$call" -P "$tail_file" -p "$(cluster pid 2)" &
	tracer=$!
	wait_for 5 grep -q attached "$tmp/strace"
	before=$(shown)
	echo "before-$call" > "$(host 1)/config/policy"
	{ gov sync --state "$(state 2)" > /dev/null && checkpoint && before=before-$call; } 2> /dev/null
	echo "after-$call" > "$(host 1)/config/policy"
	ok "the observer is killed at $call" wait "$tracer"
	cluster kill 1
	power_failure
	ok "... and passes gov fsck after a power failure" is_sound
	cluster start 2
	like "$(shown)" "@($before|*-$call)" "O12: ... and serves a recent tree"
	cluster up 2
	settle
done

# ---- a start that scrubs the file and applies it ----

gov forget --yes "$(host 1)/config/policy" > /dev/null 2>&1
settle
append before-checkpoint
checkpoint
for i in $(seq 600); do echo "$i" > "$(host 1)/config/counter"; done
append after-checkpoint
wait_for 10 has_recorded "$(rev 2)"
expected=$(digest 2)
cluster kill 1
power_failure
save_state
for step in pread64:tail pwrite64:tail.new fsync:tail.new close:tail.new /renameat:; do
	restore_state
	ok "a scrub is killed at $step" kill_at "${step%:*}" \
	    -P "$(realpath -m "$(state 2)/checkpoints/${step#*:}")" \
	    "$GOVFSD" --no-mount -c "$DIR/2/govfs.conf"
	cluster start 2
	is "$(shown)" after-checkpoint "O12: ... and the next start has all changes"
	nok "... and no entry from before the checkpoint" grep -qa before-checkpoint "$tail_file"*
done
rm "$tmp/saved/scrub-due"
restore_state
ok "a start is killed when it has committed only some entries" \
    kill_at close -P "$tail_file" "$GOVFSD" --no-mount -c "$DIR/2/govfs.conf"
cluster start 2
is "$(digest 2)" "$expected" "O12: ... and the next start applies the others"

restore_state
echo 'a mirror was promoted' > "$(state 2)/fenced"
cluster start 2
is "$(shown)" after-checkpoint "O12: a fenced observer applies the file too"
restore_state
sync -f "$(state 2)"
cluster up 2

# ---- limits ----

settle
n=$(metric 2 govfs_checkpoints)
for i in $(seq 10); do
	head -c 450000 /dev/zero | tr '\0' "$((i % 10))" > "$(host 1)/config/large"
	[ "$i" = 10 ] || append "large-$i"
done
ok "a file of 4 MiB causes a checkpoint" wait_for 10 has_checkpoints "$n"
append after-limit
ok "... and begins again" is_small
head -c 900000 /dev/zero > "$(host 1)/config/large"
rm "$(host 1)/config/large"
change after-burst
wait_for 10 has_recorded "$(rev 2)"
restart_alone
is "$(shown)" after-burst "O12: a checkpoint replaces a burst that is too large for a block"
cluster up 2

# ---- a full disk ----

settle
append before-full
fallocate -l 1G "$(state 2)/filler" 2> /dev/null
dd if=/dev/zero of="$(state 2)/rest" bs=1k 2> /dev/null
head -c 20000 /dev/urandom > "$(host 1)/config/large"
ok "a full disk is logged" wait_for 10 grep -q 'cannot append.*No space' "$DIR/2/log"
rm "$(state 2)"/{filler,rest}
settle
ok "appending resumes with the next checkpoint" append after-full
wait_for 10 has_recorded "$(rev 2)"
restart_alone
is "$(shown)" after-full "O12: ... and the file has no gap"
cluster up 2
ok "both hosts have the same state" wait_for 10 same 1 2

# ---- erasure, and a new role ----

settle
append secret-password
change clean
gov forget --yes "$(host 1)/config/policy" > /dev/null 2>&1
sync_host "$(host 2)" && checkpoint && cluster restart 2
is "$(files_with secret-password "$(state 2)")" '' "a scrub erases a secret from the file"
cluster add > /dev/null
gov member promote h2 --state "$(state 1)" > /dev/null
wait_for 20 test -e "$(state 2)/wal/vote"
settle
nok "a voter's checkpoint deletes the file" test -e "$tail_file"
done_testing
