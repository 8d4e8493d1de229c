#!/usr/bin/env bash
# Writes under a lock that a host with a sick disk has released cannot overwrite the next holder's.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 3000' cluster_up 3

leader=$(cluster leader) other=$((leader % 3 + 1))
healthy=$(host "$leader")/config sick=$(host "$other")/config
is_read_only() { ! (: >> "$sick/f") 2> /dev/null; }
is_writable() { echo 1 | gov put "$sick/f"; }

for name in f unlock relock close again cut rewrite; do echo original > "$healthy/$name"; done
sync_host "$(host "$other")"
# Each line of input starts the next step.
coproc python3 -c 'import os, sys
from fcntl import *
def attempt(call, *args):
    try: call(*args)
    except OSError as e: return e.strerror
unlock, relock, close, copy = (os.open(sys.argv[1] + "/" + name, os.O_RDWR)
                               for name in ("unlock", "relock", "close", "close"))
again, cut, rewrite = (os.open(sys.argv[1] + "/" + name, os.O_RDWR)
                       for name in ("again", "cut", "rewrite"))
for fd in unlock, relock, again, cut, rewrite: flock(fd, LOCK_EX)
lockf(close, LOCK_EX)
for fd in unlock, relock, close, again: os.pwrite(fd, b"OLD", 0)
for fd in cut, rewrite: os.ftruncate(fd, 0)
input("written\n")
attempt(os.close, copy)
for fd in relock, again, cut, rewrite: attempt(flock, fd, LOCK_UN)
input("%s\n" % attempt(flock, unlock, LOCK_UN))
attempt(os.close, unlock)
attempt(os.close, close)
flock(relock, LOCK_EX)
os.pread(relock, 9, 0)
os.pwrite(relock, b"!", 4)
attempt(os.close, relock)
for fd in cut, rewrite: flock(fd, LOCK_EX)
os.ftruncate(rewrite, 0)
for fd in again, cut: attempt(os.pwrite, fd, b"!", 4)
os.write(rewrite, b"whole")
input("%s\n" % [attempt(os.close, fd) is None for fd in (again, cut, rewrite)])' "$sick"
next_step() { echo >&"${COPROC[1]}" && read -r answer <&"${COPROC[0]}"; }
overwrite_range() {
	python3 -c 'import fcntl, os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
fcntl.lockf(fd, fcntl.LOCK_EX)
os.write(fd, b"next-one")
os.close(fd)' "$1"
}

read -r answer <&"${COPROC[0]}"
fault "$other" wal_sync_hold 1
echo 2 > "$healthy/f"
wait_for 10 is_read_only
next_step
is "$answer" 'Read-only file system' "L3: the unlock reports that the writes have failed"
for name in unlock relock again cut rewrite; do
	echo next-one | flock "$healthy/$name" dd of="$healthy/$name" status=none
done
overwrite_range "$healthy/close"
fault "$other" wal_sync_hold 0
wait_for 10 is_writable
next_step
sync_host "$(host "$leader")"
is "$(< "$healthy/unlock")" next-one "L3: a later close does not commit them"
is "$(< "$healthy/close")" next-one "L3: nor after a close has released a POSIX lock"
is "$(< "$healthy/relock")" 'next!one' \
    "L3: nor does the next lock, and new writes succeed after a read"
is "$(cat "$healthy"/{again,cut} | xargs)" 'next-one next-one' "L3: nor does a further write"
is "$(< "$healthy/rewrite")" whole "a complete rewrite under a new lock succeeds"
is "$answer" '[False, False, True]' "each close reports its result"
done_testing
