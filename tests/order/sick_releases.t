#!/usr/bin/env bash
# A host with a hung disk cannot learn that a release arrived too early.  One lost frame must not
# block its later releases.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 3000' cluster_up 3

leader=$(cluster leader) other=$((leader % 3 + 1))
healthy=$(host "$leader")/config sick=$(host "$other")/config
is_read_only() { ! (: >> "$sick/f") 2> /dev/null; }

touch "$healthy"/{f,{0..199}}
sync_host "$(host "$other")"
# Releases follow each other so closely that each is sent before the previous one has timed out.
# shellcheck disable=SC2016
coproc python3 -c 'import fcntl, os, sys, time
from mounts import debug
sick, healthy, state = sys.argv[1:]
def is_free(name):
    with open(f"{healthy}/{name}") as f:
        try: fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError: return False
    return True
def proposed():
    return debug(state, "metrics").split("\ngovfs_commands_proposed")[1].split()[:2]
held = [os.open(f"{sick}/{n}", os.O_RDONLY) for n in range(200)]
for fd in held: fcntl.flock(fd, fcntl.LOCK_EX)
input("locked\n")
debug(state, "fault", "--", "net_drop_out", -1)
before = proposed()
os.close(held.pop())
while proposed() == before: pass
os.close(held.pop())
debug(state, "fault", "net_drop_out", 0)
while held and not is_free(197):
    os.close(held.pop())
    time.sleep(0.02)
    os.statvfs(sick)
print("free" if held else "blocked")' "$sick" "$healthy" "$(state "$other")"

read -r answer <&"${COPROC[0]}"
fault "$other" wal_sync_hold 1
echo 2 > "$healthy/f"
wait_for 10 is_read_only
echo >&"${COPROC[1]}"
read -r answer <&"${COPROC[0]}"
is "$answer" free 'L3: a lock is released while later releases keep coming'
ok 'L3: and so is the lock whose release was lost' flock -w 60 "$healthy/199" true
fault "$other" wal_sync_hold 0
done_testing
