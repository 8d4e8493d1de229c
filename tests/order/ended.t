#!/bin/bash
# O5, L4: a commit that arrives when its host's session has ended.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need python3
need_mounts
CLUSTER_CONF="write_timeout_ms = 30000
session_ttl_ms = 3000" cluster_up 3
leader=$(cluster leader)
cut=$((leader % 3 + 1))
other=$((6 - leader - cut))
F=$(host $cut) L=$(host "$leader")
# Only this host gives up early: the leader has to keep working while its log is slow.
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 2000/' "$(cluster conf $cut)"
cluster restart $cut
mkdir "$L/config/e"
sync_host "$F"

# what fsync(2) of descriptor 4 comes to
fsynced() {
	python3 -c '
import errno, os
try:
    os.fsync(4)
    print(0)
except OSError as e:
    print(errno.errorcode[e.errno])'
}
# raises I METRIC COMMAND...: starts the command, and waits until host I has counted its effect
raises() {
	local before
	before=$(metric "$1" "$2")
	"${@:3}" &
	wait_for 10 exceeds "$1" "$2" "$before"
}
exceeds() { [ "$(metric "$1" "$2")" -gt "$3" ]; }
write() { (echo x > "$L/config/e/$1") 2> /dev/null; }
ended() { grep -q 'was not renewed; expiring it' "$DIR/$leader/log"; }
known() { [ "$(fsynced)" != ETIMEDOUT ]; }

# A leader has two entries in flight for clients, and a third for its own commands.  With two
# held, the commit waits at the leader, and the session's suspension takes the third.  Then
# only the first entry is committed, which makes room for the session's expiry alone.
exec 4> "$F/config/e/late"
echo late >&4
wait_for 5 same 1 2 3
fault "$leader" wal_sync_hold 1
fault $cut wal_sync_hold 1
raises $other govfs_wal_writes write first
fault $other wal_sync_hold 1
raises "$leader" govfs_commands_proposed write second
raises $cut govfs_commands_proposed fsynced > "$tmp/said"
fault $cut net_drop_in -1
wait_for 5 grep -q 'marking it suspended' "$DIR/$leader/log"
fault "$leader" wal_sync_hold 0
ok "L4: the host's session ends" wait_for 5 ended
wait_for 10 test -s "$tmp/said"
fault $other wal_sync_hold 0
fault $cut wal_sync_hold 0
fault $cut net_drop_in 0
wait
is "$(cat "$tmp/said")" ETIMEDOUT "O5: fsync says ETIMEDOUT when nobody knows"
ok "O5: then it is known" wait_for 20 known
last=$(fsynced)
sync_host "$L"
is "$last" EIO "O5: and is an error that programs know"
nok "O5: since it was not done" test -e "$L/config/e/late"

# ---- also where a lock goes with the session ----

# Soak seed 345801: the last answer hid the first.
sync_host "$F"
said=$(python3 - "$F/config/e/locked" "$DIR/$cut" <<'PY'
import errno, fcntl, os, subprocess, sys, time

def told(call, *args):
    try:
        call(*args)
        return "0"
    except OSError as e:
        return errno.errorcode[e.errno]

def given_up():
    with open(sys.argv[2] + "/log") as f:
        return f.read().count("ephemeral files are lost")

def drop(whose):
    subprocess.run(["gov", "debug", "fault", "--state", sys.argv[2] + "/state", "--",
        "net_drop_in", whose], check=True)

fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.flock(fd, fcntl.LOCK_EX)
os.write(fd, b"done")
before, end = given_up(), time.monotonic() + 100
drop("-1")
print(told(os.fsync, fd))
while given_up() == before and time.monotonic() < end:
    time.sleep(0.05)
print(told(os.fsync, fd), told(os.write, fd, b"x"), told(os.close, fd))
drop("0")
PY
)
is "$said" "ETIMEDOUT
ETIMEDOUT ETIMEDOUT ETIMEDOUT" "O5: a lost lock doesn't say that a commit was not done"
sync_host "$L"
is "$(cat "$L/config/e/locked")" "done" "O5: since it was"
done_testing
