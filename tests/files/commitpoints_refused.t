#!/bin/bash
# F2, F4, O6: a commit that was refused for want of a majority is a draft again: it
# is read, written on and committed as if nothing had happened.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
CLUSTER_CONF="write_timeout_ms = 3000
session_ttl_ms = 30000" cluster_up 3
A=$(host 1) B=$(host 2) STATE=$(state 1)
export A B STATE

cat > "$tmp/refused.py" <<'EOP'
"""refused.py FLAGS DURING ALONE AFTER WANT: one file, opened on host 1, and what is
done there while its commit is under way, when it has been refused, and when there
is a majority again; what host 2 finds then, or what the writer is told."""
import fcntl, os, subprocess, sys, threading, time
from mounts import sync
A, B = os.environ["A"], os.environ["B"]
flags, during, alone, after, want = sys.argv[1:]
mine, theirs = A + "/config/refused", B + "/config/refused"

def cut(on):
    for way in "in", "out":
        subprocess.run([os.environ["GOV"], "debug", "--state",
            os.environ["STATE"], "--", "fault", "net_drop_" + way,
            str(-on)], check=True, stdout=subprocess.DEVNULL)
def until(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, "in vain"
        time.sleep(.01)
def health(word):
    until(lambda: open(A + "/.gov/health").read().split()[0] == word)
def do(orders, text, at):
    for order in orders:
        if order == "r": os.pread(fd, 99, 0)
        elif order == "t": os.ftruncate(fd, 0)
        elif order == "s":              # refused at once
            try:
                os.fsync(fd)
                sys.exit("it is not refused")
            except OSError as e:
                assert e.strerror == "Read-only file system", e
        elif order == "w" and flags == "append": os.write(fd, text)
        elif order == "w": os.pwrite(fd, text, at)
        elif order == "o":              # another writes beside it
            other = os.open(theirs, os.O_WRONLY)
            os.pwrite(other, b"!", 9)
            os.close(other)
        elif order == "k":              # it is kept open, no more
            until(lambda: open(theirs).read() == want)
said = []
def unlock():                           # which commits, and lets others write
    try:
        fcntl.flock(fd, fcntl.LOCK_UN)
    except OSError as e:
        said.append(e.strerror)
def waits(thread):                      # in flock(2): 32 on newer machines
    with open("/proc/self/task/%d/syscall" % thread.native_id) as f:
        return f.read().split()[0] in ("73", "32")

with open(mine, "w") as f:
    f.write("." * 10)
sync()
fd = os.open(mine, os.O_RDWR | (os.O_APPEND if flags == "append" else 0))
cut(True)
try:
    health("suspended")
    do("w", b"11", 0)
    thread = threading.Thread(target=unlock)
    thread.start()
    until(lambda: not thread.is_alive() or waits(thread))
    do(during, b"22", 4)
    thread.join()
    assert said == ["Read-only file system"], said
    do(alone, b"", 0)
finally:
    cut(False)
health("ok")
try:
    do(after, b"33", 6)
    os.close(fd)
    sync()
    said = open(theirs).read().replace("\0", ".")
except OSError as e:
    said = e.strerror
os.unlink(mine)
sync()
assert said == want, said
EOP
# Partitions in quick succession can drop every renewal, and the session would expire.
# shellcheck disable=SC2317
is_renewed() { [ "$(lease_ms 1)" -gt 15000 ]; }
# shellcheck disable=SC2317
refused() { wait_for 5 is_renewed && python3 "$tmp/refused.py" "$@"; }
ok "F2: it is read, written on and committed" refused "" rw rsr rw "11..2233.."
ok "F2: so it is by the close alone" refused "" "" "" "" "11........"
ok "F2: what was truncated meanwhile is" refused "" t r "" ""
ok "F2: and written anew" refused "" tw "" w "....2233"
ok "F3: what is added to a file comes in order" \
    refused append rw r rw "..........112233"
ok "F2: to one that stays open, without another call" \
    refused append "" "" k "..........11"
ok "F4: who has read nothing leaves what others write" \
    refused "" w o w "11..2233.!"
ok "F4: what he reads then counts" refused "" w ro w "Stale file handle"
ok "F4: and what he reads meanwhile" refused "" rw o "" "Stale file handle"
done_testing
