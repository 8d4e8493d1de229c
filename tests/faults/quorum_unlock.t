#!/usr/bin/env bash
# Writes that were refused for lack of a quorum cannot be committed after their lock's release.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 2000' cluster_up 3

leader=$(cluster leader) other=$((leader % 3 + 1))
healthy=$(host "$leader")/config partitioned=$(host "$other")/config
is_read_only() { ! (: >> "$partitioned/f") 2> /dev/null; }
is_writable() { echo 1 | gov put "$partitioned/f"; }

for name in f released kept; do echo original > "$healthy/$name"; done
sync_host "$(host "$other")"
# Each line of input starts the next step.
coproc python3 -c 'import os, sys
from fcntl import *
def attempt(call, *args):
    try: call(*args)
    except OSError as e: return e.strerror
released, kept = (os.open(sys.argv[1] + "/" + name, os.O_RDWR) for name in ("released", "kept"))
for fd in released, kept:
    flock(fd, LOCK_EX)
    os.pwrite(fd, b"OLD", 0)
input("written\n")
input("%s, %s\n" % (attempt(flock, released, LOCK_UN), attempt(os.fsync, kept)))
input("%s\n" % [attempt(os.close, fd) is None for fd in (released, kept)])' "$partitioned"
next_step() { echo >&"${COPROC[1]}" && read -r answer <&"${COPROC[0]}"; }

read -r answer <&"${COPROC[0]}"
fault "$other" net_drop_in -1
wait_for 20 is_read_only
next_step
is "$answer" 'Read-only file system, Read-only file system' "the unlock and the fsync fail"
fault "$other" net_drop_in 0
wait_for 20 is_writable
echo next-one | flock "$healthy/released" dd of="$healthy/released" status=none
next_step
sync_host "$(host "$leader")"
is "$(< "$healthy/released")" next-one "L3: a later close does not overwrite the next holder's data"
is "$(< "$healthy/kept")" OLDginal "a writer that has kept its lock can still commit"
is "$answer" '[False, True]' "each close reports its result"
done_testing
