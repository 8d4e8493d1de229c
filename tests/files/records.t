#!/bin/bash
# F2, F4: programs that share a file by records, each under a lock of its own, as
# a habit: what each has written is there, whatever the others write beside it.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
patient_up 3
A=$(host 1)/config B=$(host 2)/config C=$(host 3)/config
export A B C

cat > "$tmp/records.py" <<'EOP'
"""records.py HOW FILE...: a process for each, and all add to random records."""
import fcntl, os, random, struct, subprocess, sys, time
from mounts import sync
N, SIZE = 8, 10
how, files = sys.argv[1], sys.argv[2:]

def ofd(f, kind, length, start):
    while True:
        try:
            return fcntl.fcntl(f, 38, struct.pack("hhqqixxxx", kind, 0, start,
                length, 0))
        except InterruptedError:
            pass

def lock(f, kind, length, start):
    if how == "ofd":
        ofd(f, {fcntl.LOCK_EX: fcntl.F_WRLCK, fcntl.LOCK_UN: fcntl.F_UNLCK}
            [kind], length, start)
    elif how == "flock":
        fcntl.flock(f, kind)
    else:
        fcntl.lockf(f, kind, length, start)

def add(f, record):
    lock(f, fcntl.LOCK_EX, SIZE, record * SIZE)
    n = int(os.pread(f, SIZE, record * SIZE))
    os.pwrite(f, b"%*d" % (SIZE, n + 1), record * SIZE)

def work(path, seconds):
    """How often it has added."""
    f, n = os.open(path, os.O_RDWR), 0
    os.read(f, 1)               # it has read the file, before any lock
    over = time.monotonic() + seconds
    while time.monotonic() < over:
        record = random.randrange(N)
        if how == "close":      # which commits, and frees the lock
            os.close(f)
            f = os.open(path, os.O_RDWR)
        add(f, record)
        if how == "two":        # records at once, in order
            other = random.randrange(record, N)
            if other != record:
                add(f, other); n += 1
            lock(f, fcntl.LOCK_UN, 0, 0)
        elif how != "close":
            lock(f, fcntl.LOCK_UN, SIZE, record * SIZE)
        n += 1
    os.close(f)
    return n

if os.environ.get("WORKER"):
    print(work(files[0], float(os.environ["HABIT_SECONDS"])))
    sys.exit()
with open(files[0], "w") as f:
    f.write(("%*d" % (SIZE, 0)) * N)
sync()
workers = [subprocess.Popen([sys.executable, sys.argv[0], how, path],
    env=dict(os.environ, WORKER="1"), stdout=subprocess.PIPE) for path in files]
done = [int(w.communicate()[0] or -1) for w in workers]
sync()
got = {path: open(path).read() for path in files}
sums = [sum(int(text[i:i + SIZE]) for i in range(0, N * SIZE, SIZE))
    for text in got.values()]
print("#", how, done, sums, file=sys.stderr)
sys.exit(min(done) <= 0 or set(sums) != {sum(done)})
EOP
records() { python3 "$tmp/records.py" "$@"; }
for how in lockf close ofd two flock; do
	ok "F4: $how: records of three hosts" \
	    records $how "$A/$how" "$B/$how" "$C/$how"
	ok "F4: $how: of three processes on one" \
	    records $how "$A/$how" "$A/$how" "$A/$how"
done

ok "F4: who has read the file once, and then adds to it under a lock" python3 -c '
import fcntl, os
paths = [os.environ[x] + "/table" for x in "AB"]
open(paths[0], "w").write("a table\n")
from mounts import sync
sync()
files = [os.open(path, os.O_RDWR) for path in paths]
for f in files: os.read(f, 100)
for i in range(3):
    for f in files:
        fcntl.flock(f, fcntl.LOCK_EX)
        os.lseek(f, 0, os.SEEK_END); os.write(f, b"%d\n" % i)
        fcntl.flock(f, fcntl.LOCK_UN)
for f in files: os.close(f)
sync()
assert open(paths[0]).read() == "a table\n0\n0\n1\n1\n2\n2\n", open(paths[0]).read()'

# ---- who has no lock ----

ok "F4: two parts that nobody has read are both there" python3 -c '
import os
a, b = (open(os.environ[x] + "/parts", "wb") for x in "AA")
a.write(b"." * 20); a.close(); b.close()
a, b = (os.open(os.environ["A"] + "/parts", os.O_WRONLY) for i in "ab")
os.pwrite(a, b"AAAA", 0); os.pwrite(b, b"BBBB", 30); os.close(a); os.close(b)
text = open(os.environ["A"] + "/parts", "rb").read()
assert text == b"AAAA" + b"." * 16 + bytes(10) + b"BBBB", text'
ok "F3: what is appended beside other changes leaves what others append" python3 -c '
import os
from mounts import sync
ours, theirs = (os.environ[x] + "/both" for x in "AB")
open(ours, "w").write("....\n")
sync()
for closes_first in 0, 1:
    fds = os.open(ours, os.O_WRONLY), os.open(ours, os.O_WRONLY | os.O_APPEND)
    os.pwrite(fds[0], b"%d" % closes_first, 0); os.write(fds[1], b"ours\n")
    open(theirs, "a").write("theirs\n")
    os.close(fds[closes_first]); os.close(fds[1 - closes_first])
    sync()
assert open(theirs).read() == "1...\n" + 2 * "theirs\nours\n", open(theirs).read()'
ok "F4: more pieces than travel as such" python3 -c '
import os
path = os.environ["A"] + "/many"
open(path, "wb").write(b"." * 5000)
f = os.open(path, os.O_WRONLY)
for at in range(4998, 0, -2): os.pwrite(f, b"x", at)
os.close(f)
assert open(path, "rb").read() == b".." + b"x." * 2499, open(path, "rb").read(99)'
ok "F4: what is made longer leaves what others have written" python3 -c '
import os
a, b = (os.open(os.environ["A"] + "/longer", os.O_RDWR | os.O_CREAT)
    for i in "ab")
os.ftruncate(a, 20); os.fsync(a); os.ftruncate(b, 20)
os.pwrite(a, b"last", 16); os.close(a); os.close(b)
text = open(os.environ["A"] + "/longer", "rb").read()
assert text == bytes(16) + b"last", text'

# ---- a database ----

cat > "$tmp/sql.py" <<'EOP'
import os, sqlite3, subprocess, sys
from mounts import sync
paths, journal, level = [os.environ[x] + "/db" for x in "ABC"], *sys.argv[1:3]
def work(path):
    db = sqlite3.connect(path, timeout=300, isolation_level=None)
    db.execute("pragma journal_mode=" + journal)
    db.execute("pragma synchronous=" + level)
    for i in range(5):
        db.execute("begin immediate")
        n, = db.execute("select n from count").fetchone()
        db.execute("update count set n = ?", (n + 1,))
        db.execute("insert into log values (?, ?)", (n, "x" * 700))
        db.execute("commit")
if len(sys.argv) > 3:
    sys.exit(work(sys.argv[3]))
if os.path.exists(paths[0]):
    os.unlink(paths[0])
db = sqlite3.connect(paths[0])
db.executescript("create table count (n); insert into count values (0);"
    "create table log (n unique, text)")
db.close()
sync()
workers = [subprocess.Popen([sys.executable, *sys.argv, path])
    for path in paths + paths[:1]]
assert [w.wait() for w in workers] == [0] * 4
sync()
for path in paths:
    db = sqlite3.connect(path)
    got = [db.execute(q).fetchone()[0] for q in ("select n from count",
        "select count(*) from log", "pragma integrity_check")]
    assert got == [20, 20, "ok"], (path, got)
EOP
for journal in delete truncate persist memory off; do
	for level in off normal full extra; do
		ok "F2: SQLite: journal_mode=$journal, synchronous=$level" \
		    python3 "$tmp/sql.py" $journal $level
	done
done
ok "all hosts have the same" wait_for 5 same 1 2 3
done_testing
