#!/usr/bin/env bash
# Writes that were refused for lack of a quorum are committed before their lock's release.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 2000' cluster_up 3

leader=$(cluster leader) other=$((leader % 3 + 1))
healthy=$(host "$leader")/config partitioned=$(host "$other")/config
is_read_only() { ! (: >> "$partitioned/f") 2> /dev/null; }
has_no_leader() { [[ $(gov status --state "$(state "$other")") == !(|*"leader h$leader"*) ]]; }
is_writable() { echo 1 | gov put "$partitioned/f"; }
# next_holder NAME flock|lockf: prints what it finds under the lock, and overwrites that
next_holder() {
	python3 -c 'import fcntl, os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
getattr(fcntl, sys.argv[2])(fd, fcntl.LOCK_EX)
print(*os.read(fd, 99).decode().split())
os.pwrite(fd, b"next-one", 0)
os.close(fd)' "$healthy/$1" "$2"
}

for name in f early late range closed broken shared kept; do echo original > "$healthy/$name"; done
sync_host "$(host "$other")"
# Each line of input starts the next step.
coproc python3 -c 'import os, sys
from fcntl import *
def attempt(call, *args):
    try: call(*args)
    except OSError as e: return e.strerror
os.chdir(sys.argv[1])
names = "early late range closed closed broken shared kept".split()
early, late, ranged, closed, copy, broken, shared, kept = (os.open(n, os.O_RDWR) for n in names)
for fd in early, late, broken, kept: flock(fd, LOCK_EX)
flock(shared, LOCK_SH)
for fd in ranged, closed: lockf(fd, LOCK_EX)
for fd in early, late, ranged, closed, broken, shared, kept: os.pwrite(fd, b"OLD", 0)
input("written\n")
input("%s\n" % attempt(flock, early, LOCK_UN))
attempt(lockf, ranged, LOCK_UN)
attempt(os.close, copy)
for fd in broken, shared: attempt(flock, fd, LOCK_UN)
input("%s, %s\n" % (attempt(flock, late, LOCK_UN), attempt(os.fsync, kept)))
for fd in early, late, ranged, closed, broken: attempt(os.close, fd)
input("%s\n" % attempt(os.close, kept))' "$partitioned"
next_step() { echo >&"${COPROC[1]}" && read -r answer <&"${COPROC[0]}"; }

read -r answer <&"${COPROC[0]}"
exec {reader}< "$partitioned/shared"
flock -s "$reader"
fault "$other" net_drop_in -1
wait_for 20 has_no_leader
next_step
is "$answer" 'Read-only file system' "an unlock fails after it has waited for a leader"
wait_for 20 is_read_only
next_step
is "$answer" 'Read-only file system, Read-only file system' "a later unlock and an fsync fail"
# The host has these to apply before it learns that a lock was broken.
for i in {1..20}; do head -c 900000 /dev/urandom | gov put "$healthy/backlog$i"; done
gov lock --break --force "$healthy/broken" > /dev/null
echo next-one | flock "$healthy/broken" gov put "$healthy/broken"
# This unlock will wait for the other program's writes.  The new lock must not overtake it.
flock -u "$reader"
timeout 200 python3 -c 'import fcntl
while True:
    try: exit(fcntl.flock(0, fcntl.LOCK_SH))
    except OSError: pass' <&"$reader" &
fault "$other" net_drop_in 0
wait $!
wait_for 20 is_writable
is "$(next_holder early flock)" OLDginal "L3: the next holder sees writes whose unlock had waited"
is "$(next_holder late flock)" OLDginal "L3: and those whose unlock was refused at once"
is "$(next_holder range lockf)" OLDginal "L3: also with a POSIX lock"
is "$(next_holder closed lockf)" OLDginal "L3: also if a close has released that lock"
nok "L1: a repeated unlock does not release a new lock" flock -n "$healthy/shared" true
next_step
sync_host "$(host "$leader")"
is "$(cat "$healthy"/{early,late,range,closed} | xargs)" 'next-one next-one next-one next-one' \
    "L3: a later close does not overwrite the next holder's data"
is "$(< "$healthy/broken")" next-one "L7: writes under a lock that was broken meanwhile are dropped"
is "$answer $(< "$healthy/kept")" 'None OLDginal' "a writer that has kept its lock can still commit"
exec {reader}<&-
done_testing
