#!/bin/bash
# F2: what a process finds of a file that it has open more than once: the same as on a
# disk, by whatever call it asks, before anything is committed and afterwards.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
cluster_up 1
cat > "$tmp/calls.py" <<'EOP'
"""calls.py NAME DIR: what those calls answer there."""
import os, subprocess, sys, time
W, RW, R, C, T, A, X = (getattr(os, "O_" + name) for name in
    ("WRONLY", "RDWR", "RDONLY", "CREAT", "TRUNC", "APPEND", "EXCL"))
name, root = sys.argv[1:]
path = root + "/f"

def write(text, flags=W | C | T):
    f = os.open(path, flags)
    os.write(f, text)
    os.close(f)
def found(*fds):
    """By each way to look: they must agree with each other, too."""
    for f in fds:
        yield os.pread(f, 99, 0), os.fstat(f).st_size, os.lseek(f, 0, os.SEEK_END)
    yield os.stat(path).st_size, open(path, "rb").read()
def copied(f):
    to = os.open(root + "/copy", W | C | T)
    os.copy_file_range(f, to, 99, 0)
    os.close(to)
    return open(root + "/copy", "rb").read()

def two():
    write(b"0000")
    x, y, r = os.open(path, W), os.open(path, W), os.open(path, R)
    os.pwrite(x, b"aa", 0); os.pwrite(y, b"bbbbbbbb", 0)
    yield from found(r)
    os.lseek(x, 0, os.SEEK_END); os.write(x, b"!")
    yield from found(r)
    yield copied(r)
    os.close(x); yield from found(r)
    os.close(y); yield from found(r)
def mixed():
    write(b"0000")
    x, a, r = os.open(path, RW), os.open(path, W | A), os.open(path, RW)
    os.write(a, b"++"); yield from found(x, r)
    os.pwrite(x, b"x", 1); yield from found(x, r)
    os.write(a, b"++"); yield from found(x, r)
    os.pwrite(x, b"end", 7); yield from found(x, r)
    os.write(a, b"-"); yield from found(x, r)
    os.close(a); yield from found(x, r)
    os.pwrite(r, b"r", 0); os.close(x); yield from found(r)
    os.close(r); yield open(path, "rb").read()
def cut():
    write(b"01234567")
    x, y = os.open(path, RW), os.open(path, RW)
    os.pwrite(x, b"x", 6); os.ftruncate(y, 4); yield from found(x, y)
    os.posix_fallocate(x, 0, 6); yield from found(x, y)
    os.posix_fallocate(y, 0, 2); yield from found(x, y)
    os.truncate(path, 5); yield from found(x, y)
    z = os.open(path, RW | T); yield from found(x, y, z)
    os.pwrite(y, b"y", 2); yield from found(x, y, z)
    os.close(z); os.close(y); yield from found(x)
    os.pwrite(x, b"x", 0); os.close(x); yield open(path, "rb").read()
def made():
    x = os.open(path, RW | C | X); y = os.open(path, RW)
    os.write(y, b"y"); os.fchmod(x, 0o604); os.pwrite(x, b"x", 1)
    yield from found(x, y)
    yield os.fstat(y).st_mode & 0o777
    os.close(x); yield from found(y)
    os.unlink(path); os.pwrite(y, b"z", 2); yield os.pread(y, 9, 0)
def committed():
    write(b"one")
    x, y = os.open(path, RW), os.open(path, RW)
    yield os.read(x, 9), os.read(y, 9)
    os.pwrite(x, b"X", 0); os.fsync(x); yield from found(x, y)
    os.pwrite(y, b"Y", 1); os.fsync(y); yield from found(x, y)
    os.pwrite(x, b"Z", 2); os.close(x); yield from found(y)
    os.close(y)
def truncated():
    write(b"a long text")
    f = os.open(path, W | T); a = os.open(path, W | A)
    os.write(a, b"kept "); yield from found()
    os.close(a); yield from found()
    os.write(f, b"x"); os.close(f); yield open(path, "rb").read()
def shell():
    for old in b"old", b"":
        write(old)
        subprocess.run(["sh", "-c", 'sh -c "echo kept >> $0" > $0', path], check=True)
        yield open(path, "rb").read()
    os.unlink(path)
    subprocess.run(["sh", "-c", 'sh -c "echo kept >> $0" > $0', path], check=True)
    yield open(path, "rb").read()
    subprocess.run(["bash", "-c", '{ echo long line >> $0; echo short; } > $0', path],
        check=True)
    yield open(path, "rb").read()
def changed():
    """By another process, while it is open."""
    write(b"old"); f = os.open(path, R); g = os.open(path, RW)
    yield os.pread(f, 9, 0), copied(f)
    subprocess.run(["sh", "-c", "printf newer > " + path], check=True)
    end = time.monotonic() + 20
    for fd in f, g:
        while copied(fd) != b"newer" and time.monotonic() < end:
            pass
        yield copied(fd)
def anothers():
    """It was made and written in place by another process."""
    subprocess.run(["sh", "-c", "printf 01234567 > $0; printf long 1<> $0", path], check=True)
    x, y = os.open(path, RW), os.open(path, RW)
    yield os.pread(x, 9, 0), os.pread(y, 9, 0)
    write(b"longer text", W); os.pwrite(x, b"X", 0); yield from found(x, y)
    os.close(x); yield from found(y)
    os.ftruncate(y, 3); yield copied(y); yield from found(y)
    os.close(y); yield open(path, "rb").read()
def privileges():
    """Of who may not keep them."""
    write(b"#!"); os.chown(path, 1, 1); os.chmod(path, 0o6755)
    os.setgroups([]); os.setgid(1); os.setuid(1)
    f = os.open(path, W); yield oct(os.fstat(f).st_mode)
    os.write(f, b"#!"[:1] + b"?"); yield oct(os.fstat(f).st_mode)
    os.close(f); yield oct(os.stat(path).st_mode)

for n, answer in enumerate(globals()[name]()):
    print(n, answer)
EOP
for calls in two mixed cut made committed truncated shell changed anothers privileges; do
	dir=$(host 1)/config/$calls
	mkdir -m 777 "$dir" "$tmp/$calls"
	chmod 755 "$tmp"
	is "$(python3 "$tmp/calls.py" "$calls" "$dir" 2>&1)" \
	    "$(python3 "$tmp/calls.py" "$calls" "$tmp/$calls" 2>&1)" "F2: as on a disk: $calls"
done

# The disk is slow, so that what only the RELEASE would commit comes too late for cat.
fault 1 wal_sync_delay_ms 200
f=$(host 1)/config/log
for script in 'sh -c "echo kept >> $0" >> $0' 'exec 3>> $0 4>&3 5>&3; echo kept >> $0'; do
	: > "$f"
	sh -c "$script" "$f"
	is "$(cat "$f")" kept "F2: copies of another descriptor delay no commit: $script"
done
fault 1 wal_sync_delay_ms 0

ok "T6: the time of a refreshed file doesn't go back while it is written" python3 - \
    "$(host 1)/status/beat" <<'PY'
import os, sys, time
def beat():
    f = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    os.write(f, b"one")
    os.close(f)
time_of = lambda: os.stat(sys.argv[1]).st_mtime_ns
beat()
first, end = time_of(), time.monotonic() + 20
while time_of() == first:       # the leader tells of it
    assert time.monotonic() < end
    beat()
f = os.open(sys.argv[1], os.O_RDWR)
before = os.fstat(f).st_mtime_ns
os.pwrite(f, b"two", 0)
assert os.fstat(f).st_mtime_ns >= before > first
os.ftruncate(f, 1)
assert os.fstat(f).st_mtime_ns >= before
os.close(f)
assert time_of() >= before
PY
done_testing
