#!/bin/bash
# F2: when others find what was written: what programs count on that close late,
# or not at all, and what a commit must not show of those that go on writing.
# shellcheck disable=SC2016,SC2094
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3 perl flock getfattr
cluster_up 2
A=$(host 1)/config/p B=$(host 2)/config/p
export A B
mkdir "$A"
sync_host "$(host 2)"

# there FILE TEXT DESCRIPTION: as soon as host 2 knows what is committed by now
there() {
	sync_host "$(host 2)"
	is "$(cat "$B/$1" 2>&1)" "$2" "$3"
}

# ---- unlocking ----

# counts TEXT COMMAND...: it adds one to $1/count, under a lock that it frees
# before it closes; on both hosts in turn
counts() {
	local text=$1 i
	shift
	echo 0 > "$A/count"
	sync_host "$(host 2)"
	for i in 1 2 3; do
		"$@" "$A/count" || diag "exit code $?: host 1"
		"$@" "$B/count" || diag "exit code $?: host 2"
	done
	is "$(cat "$B/count")" 6 "F2: $text: who takes the lock finds it"
}

cat > "$tmp/count.py" <<'EOP'
import fcntl, os, struct, sys
how, path = sys.argv[1:]
f = open(path, "r+")
def ofd(kind):
    fcntl.fcntl(f, 38, struct.pack("hhqqixxxx", kind, 0, 0, 0, 0))
lock, unlock = {
    "flock": (lambda: fcntl.flock(f, fcntl.LOCK_EX),
        lambda: fcntl.flock(f, fcntl.LOCK_UN)),
    "lockf": (lambda: fcntl.lockf(f, fcntl.LOCK_EX),
        lambda: fcntl.lockf(f, fcntl.LOCK_UN)),
    "ofd": (lambda: ofd(fcntl.F_WRLCK), lambda: ofd(fcntl.F_UNLCK)),
    "shared": (lambda: fcntl.flock(f, fcntl.LOCK_EX),
        lambda: fcntl.flock(f, fcntl.LOCK_SH)),
    "other": (lambda: fcntl.lockf(f, fcntl.LOCK_EX),    # POSIX: it frees all
        lambda: os.close(os.open(path, os.O_RDWR))),
}[how]
lock()
n = int(f.read())
f.seek(0); f.write("%d\n" % (n + 1)); f.flush()
unlock()
# Not closed before somebody else has had his turn.
there = open(path).read()
assert there == "%d\n" % (n + 1), there
os._exit(0)
EOP
for how in flock lockf ofd shared other; do
	counts "$how" python3 "$tmp/count.py" $how
done
counts "perl" perl -e '
use Fcntl qw(:flock :seek);
open(my $f, "+<", $ARGV[0]) or die; flock($f, LOCK_EX) or die;
my $n = <$f>; seek($f, 0, SEEK_SET); truncate($f, 0);
print $f $n + 1, "\n"; $f->flush or die; flock($f, LOCK_UN) or die;
open(my $g, "<", $ARGV[0]); <$g> == $n + 1 or die; close($f) or die'
counts "a shell" bash -c 'exec 9<> "$0"; flock 9; read -r n <&9
	echo $((n + 1)) > "$0"; flock -u 9; [ "$(cat "$0")" = $((n + 1)) ]'
if command -v php > /dev/null; then
	counts "PHP" php -r '$f = fopen($argv[1], "r+"); flock($f, LOCK_EX);
	$n = (int)fgets($f); ftruncate($f, 0); rewind($f); fwrite($f, $n + 1);
	fflush($f); flock($f, LOCK_UN);
	if (file_get_contents($argv[1]) != $n + 1) exit(1); fclose($f);'
fi

# ---- another name ----

cat > "$tmp/publish.py" <<'EOP'
import ctypes, os, sys, tempfile
how, d = sys.argv[1:]
fd, tmp = tempfile.mkstemp(dir=d)
os.write(fd, b"new " * 1000)
if how == "rename":
    os.rename(tmp, d + "/conf")
elif how == "exchange":
    assert ctypes.CDLL(None).renameat2(-100, tmp.encode(), -100,
        (d + "/conf").encode(), 2) == 0
elif how == "link":     # as a mailbox gets its letters
    os.unlink(d + "/conf"); os.link(tmp, d + "/conf"); os.unlink(tmp)
there = open(d + "/conf").read()
assert there == "new " * 1000, there
print("done", flush=True)
sys.stdin.read()
os.write(fd, b"end"); os.close(fd)
EOP
for how in rename exchange link; do
	echo old > "$A/conf"
	coproc python3 "$tmp/publish.py" $how "$A"
	publisher=$COPROC_PID to=${COPROC[1]}
	read -r said <&"${COPROC[0]}"
	is "$said" "done" "F2: $how before the close: its host has it at once"
	there conf "$(printf 'new %.0s' {1..1000})" "F2: and others, too"
	eval "exec $to>&-"
	wait "$publisher"
	there conf "$(printf 'new %.0s' {1..1000})end" "F2: the rest by its close"
done
ok "F2: a file without its first commit gets another name" python3 -c '
import os
f = os.open(os.environ["A"] + "/born", os.O_WRONLY | os.O_CREAT)
os.write(f, b"text"); os.rename(os.environ["A"] + "/born",
    os.environ["A"] + "/renamed")
assert open(os.environ["A"] + "/renamed").read() == "text"'

cat > "$tmp/refused.py" <<'EOP'
import os, sys
how, new, name = sys.argv[1:]
fd = os.open(new, os.O_RDWR | os.O_CREAT | os.O_EXCL)
os.write(fd, b"text")
os.setxattr(new, "gov.guard", b"/locks/nobody")
for i in "ab":              # and again: it has not been committed since
    try:
        (os.rename if how == "rename" else os.link)(new, name)
        sys.exit("it has the name")
    except OSError as e:
        assert e.strerror == "Stale file handle", e
assert os.path.exists(new)
EOP
touch "$(host 1)/locks/nobody"
for how in rename link; do
	ok "F2: $how says what can't be committed, and does nothing" \
	    python3 "$tmp/refused.py" $how "$A/for-$how" "$A/$how"
	ok "F2: so nobody finds an empty file there" test ! -e "$A/$how"
done
exec 3>> "$A/log"
echo "to the old one" >&3
mv "$A/log" "$A/log.1"
there log.1 "to the old one" "F2: a log that is moved away has all that was written"
echo "still to it" >&3
exec 3>&-
there log.1 $'to the old one\nstill to it' "F2: and what is written to it later"
rm "$A/log.1"

# ---- files that stay open ----

exec 9> "$A/pid"
flock 9
echo $$ >&9
is "$(cat "$A/pid")" $$ "F2: echo into a locked file that stays open: at once"
there pid $$ "F2: on all hosts"
/bin/echo again >&9
is "$(cat "$A/pid")" $$$'\nagain' "F2: and what a program of its writes"
exec 9>&-

# stays TEXT PYTHON: what that writes and keeps open is found soon
stays() {
	coproc python3 -c "
import fcntl, os, sys
path = os.environ['A'] + '/kept'
$2
sys.stdin.read()"
	local pid=$COPROC_PID to=${COPROC[1]}
	ok "F2: $1" wait_for 5 grep -qx kept "$B/kept"
	eval "exec $to>&-"
	wait "$pid"
	rm -f "$A/kept"
	sync_host "$(host 2)"
}
stays "a pid file of python stays open" '
f = open(path, "w"); fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
f.write("kept\n"); f.flush()'
stays "one as daemons in C have it, and an old one is there" '
open(path, "w").write("an older one\n")
f = os.open(path, os.O_RDWR | os.O_CREAT); fcntl.flock(f, fcntl.LOCK_EX)
os.ftruncate(f, 0); os.write(f, b"kept\n")'
stays "a log that stays open" '
f = open(path, "a"); f.write("kept\n"); f.flush()'

ok "F2: a temporary file is given to others while it is open" python3 -c '
import os, subprocess, sys, tempfile, time
began = time.monotonic()
with tempfile.NamedTemporaryFile(dir=os.environ["A"]) as f:
    f.write(b"some text\n"); f.flush()
    for program in "cat $0", "cp $0 $0.2; cat $0.2", "grep text $0", \
            "head -c $(stat -c %s $0) $0":
        got = subprocess.check_output(["sh", "-c", program, f.name])
        assert got == b"some text\n", (program, got)
        # Only the timer may commit it, after half a second.
        there = os.environ["B"] + f.name[len(os.environ["A"]):]
        size = os.path.getsize(there) if os.path.exists(there) else 0
        assert size == 0 or time.monotonic() - began >= 0.5, program'
ok "F2: a process reads all that it has written, by any descriptor" python3 -c '
import os, time
path = os.environ["A"] + "/own"
f = os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT)
g = os.open(path, os.O_RDONLY)
want, n, end = b"", 0, time.monotonic() + float(os.environ["HABIT_SECONDS"])
while time.monotonic() < end:       # it is committed every half a second
    n += 1
    if n % 100 < 20 and len(want) < 100000:
        os.write(f, b"%d\n" % n); want += b"%d\n" % n
    if n % 100 == 30:
        os.fsync(f)
    for fd in f, g:
        got = os.pread(fd, 200000, 0)
        assert got == want, (fd == f, n, len(got), len(want))
    assert os.fstat(g).st_size == len(want)'

# ---- what must not be seen ----

echo old > "$A/whole"
{
	echo first
	echo "a message" >&2
	is "$(cat "$A/whole")" old "F2: a part of a redirection is not shown"
	/bin/echo second
	# What is committed though it stays open goes in the order of its writes.
	echo kept >&7
	wait_for 5 grep -qx kept "$B/later"
	is "$(cat "$A/whole")" old "F2: nor when a log is that was written later"
} > "$A/whole" 2> "$tmp/err" 7>> "$A/later"
there whole $'first\nsecond' "F2: all of it is"
ok "F2: nor is a file empty while a program writes that got it" python3 -c '
import os, subprocess
path = os.environ["A"] + "/whole"
p = subprocess.Popen("read x; echo text", shell=True,
    stdin=subprocess.PIPE, stdout=open(path, "w"))
said = subprocess.check_output(["cat", path])
assert said == b"first\nsecond\n", said
p.communicate(b"\n")
assert open(path).read() == "text\n", open(path).read()'
ok "F2: but one that writes nothing leaves it empty" python3 -c '
import os, subprocess
path = os.environ["A"] + "/whole"
subprocess.Popen("true", stdout=open(path, "w")).wait()
assert open(path).read() == "", open(path).read()'

# ---- truncating belongs to the open ----

for old in old ''; do
	printf '%s' "$old" > "$A/log"
	sh -c 'echo kept >> "$A/log"' > "$A/log"
	there log kept "F2: what is added to a file that was truncated: '$old'"
done
{
	/bin/sh -c 'echo "a long line" >> "$A/log"'
	echo short
} > "$A/log"
there log short "F2: and who has truncated it replaces the whole"
{
	echo "a long line" >> "$A/log"
	echo short
} > "$A/log"
there log $'short\n line' "F2: but not what the same process has added, as on a disk"
rm "$A/log"
sh -c 'echo kept >> "$A/log"' > "$A/log"
there log kept "F2: the same of a new file"
exec 3> "$A/log"
echo theirs > "$B/log"
exec 3>&-
there log theirs "F2: a truncation doesn't undo what was written since"

# ---- fsync ----

exec 3> "$A/synced"
echo text >&3
sync "$A/synced"
there synced text "F2: sync(1) commits what others have written"
exec 3>&-
done_testing
