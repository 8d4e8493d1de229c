#!/usr/bin/env bash
# Files that somebody holds while another host replaces or rewrites them.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
patient_up 2
A=$(host 1)/config B=$(host 2)/config

# One file given to a container is a bind mount of it.
echo old > "$A/limits"
wait_for 5 test -s "$B/limits" || bail_out "there is no file"
touch "$tmp/limits"
mount --bind "$B/limits" "$tmp/limits" || bail_out "no bind mount"
sed -i s/old/new/ "$A/limits"
wait_for 5 grep -q new "$B/limits"
is "$(cat "$tmp/limits")" old "F1: a replaced file that a mount holds reads as before"
is "$(stat -c %s "$tmp/limits")" 4 "and has its size"
rm "$A/limits"
wait_for 5 test ! -e "$B/limits"
is "$(cat "$tmp/limits")" old "also when the name is gone"
ok "what it holds is counted" test "$(metric 2 govfs_past_bytes)" -ge 4
umount "$tmp/limits"
nothing() { [ "$(metric 2 govfs_past_bytes)" = 0 ]; }
ok "until it lets go" wait_for 5 nothing

# A server keeps a file open and sends it again and again; another host writes it
# in place.  The same by read(2), for who begins at the start.
kept() { # HOW
	echo "Hey" > "$A/page"
	sync_host "$(host 2)"
	python3 - "$1" "$A/page" "$B/page" <<'PY'
import os, socket, sys, time
how, a, b = sys.argv[1:]
fd = os.open(b, os.O_RDONLY)
def get():
    n = os.stat(b).st_size
    if how == "pread":
        return os.pread(fd, n, 0)
    x, y = socket.socketpair()
    os.sendfile(x.fileno(), fd, 0, n)
    x.close()
    return y.recv(99)
assert get() == b"Hey\n"
open(a, "w").write("a longer page\n")
end = time.time() + 20
while get() != b"a longer page\n":
    assert time.time() < end, get()
    time.sleep(0.02)
PY
}
ok "F1: who sends a file that he keeps open sends the new text" kept sendfile
ok "who reads it from the start again reads that" kept pread

# A program that runs, and is overwritten by another host: on a disk that would be
# refused.
cp /bin/sleep "$A/prog"
sync_host "$(host 2)"
"$B/prog" 3 &
running=$!
wait_for 5 grep -q prog "/proc/$running/comm"
cp /bin/true "$A/prog"
sync_host "$(host 2)"
ok "the others go on meanwhile" test "$(echo x > "$A/other"; sync_host "$(host 2)"
    cat "$B/other")" = x
ok "F1: a program that runs comes to its end, whatever its file is now" \
    wait "$running"
ok "then its file is the new one" wait_for 5 cmp -s /bin/true "$B/prog"

# Whoever has a file open when another host removes it goes on with it, as on a disk:
# touch(1) opens first, and then sets the times.
removed() { # WAY
	python3 - "$1" "$A/$1" "$B/$1" <<'PY'
import os, sys, time
way, a, b = sys.argv[1:]
def until(what):
    end = time.time() + 20
    while not what():
        assert time.time() < end
        time.sleep(0.001)
def times(fd):
    os.utime(fd, ns=(5, 7))
    assert os.fstat(fd).st_mtime_ns == 7
def mode(fd):
    os.fchmod(fd, 0o604)
    assert os.fstat(fd).st_mode & 0o777 == 0o604
def owner(fd):
    os.fchown(fd, 12, 34)
    assert (os.fstat(fd).st_uid, os.fstat(fd).st_gid) == (12, 34)
do = {'touch': os.utime, 'times': times, 'mode': mode, 'owner': owner, 'directory': mode}[way]
is_dir = way == 'directory'
for _ in range(30):
    os.mkdir(b) if is_dir else open(b, 'w').write('x')
    until(lambda: os.path.exists(a))
    fd = os.open(a, os.O_RDONLY if is_dir else os.O_WRONLY | os.O_CREAT)
    os.rmdir(b) if is_dir else os.unlink(b)
    do(fd)
    until(lambda: os.fstat(fd).st_nlink == 0)
    do(fd)
    if way == 'mode': assert os.fstat(fd).st_mode & 0o777 == 0o604
    os.close(fd)
    until(lambda: not os.path.exists(a))
PY
}
for way in touch times mode owner directory; do
	ok "an open file that another host removes takes new attributes: $way" removed $way
done

# An editor says who is at work in a file that it makes, writes and keeps open.
signed() {
	python3 - "$A/.f.swp" "$B/.f.swp" <<'PY'
import os, sys, time
a, b = sys.argv[1:]
fd = os.open(a, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600)
os.write(fd, b'b0VIM anna on h1'.ljust(4096, b'\0'))
end = time.time() + 20
while not os.path.exists(b) or not open(b, 'rb').read().startswith(b'b0VIM anna'):
    assert time.time() < end
    time.sleep(0.01)
os.write(fd, b'x' * 4096)
os.fsync(fd)
while os.stat(b).st_size != 8192: assert time.time() < end
PY
}
ok "F2: who works in a file that he has made and keeps open is known elsewhere" signed

# What a process has written it reads, by another descriptor too.
own() {
	python3 - "$B/own" <<'PY'
import os, sys
open(sys.argv[1], "w").write("old")
w = os.open(sys.argv[1], os.O_WRONLY | os.O_TRUNC)
os.write(w, b"written, not closed")
assert open(sys.argv[1]).read() == "written, not closed"
PY
}
ok "F2: a process reads what it has written, by another descriptor too" own
done_testing
