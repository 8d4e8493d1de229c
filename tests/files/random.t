#!/bin/bash
# Random calls on a mount and on another file system answer the same.
#
# GOV_SEED is the first seed, GOV_SEEDS how many, GOV_STEPS how long each.  GOV_PARTS selects:
#
#   calls   many kinds of call on one host, as described below
#   paths   changes by path from three hosts, one of which lags (random_hosts.py)
#   locks   the same hosts write under a lock, to files that stay open
#
# Two processes take turns, each with several descriptors, copies of them, and children
# that write through them.  Where govfs-consistency(7) promises something else, the calls
# keep out of its way: who has had his turn has committed what he wrote, and closed what he
# can read (F1, F2), nobody writes over a file that he has read and that is gone (F4),
# nothing is changed to what it was (F5), and times that are set of ttl files don't count
# (T6).
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need python3 getfattr setfattr
need_mounts
patient_up 3
cat > "$tmp/calls.py" <<'EOP'
import ctypes, errno, fcntl, multiprocessing, os, random, stat, sys

gov, ref, seed, steps, life = *sys.argv[1:3], int(sys.argv[3]), int(sys.argv[4]), sys.argv[5]
libc = ctypes.CDLL(None, use_errno=True)
R = random.Random(seed)
names = "abcde"
# Of the process whose turn it is, by slot:
fds = {gov: {}, ref: {}}
drafts = {gov: set(), ref: set()}    # that were written, or got an owner, mode or time
readers = {gov: set(), ref: set()}    # that were read, or are copies of such
copies = {gov: {}, ref: {}}    # each with all that are copies of one another
C, T, A, X = os.O_CREAT, os.O_TRUNC, os.O_APPEND, os.O_EXCL
RD, W, RW = os.O_RDONLY, os.O_WRONLY, os.O_RDWR

def path():
    p = R.choice(names)
    while R.random() < 0.4:
        p += "/" + R.choice(names)
    return p

def close(root, slot):
    f = fds[root].pop(slot, None)
    drafts[root].discard(slot)
    readers[root].discard(slot)
    copies[root].pop(slot, {slot}).discard(slot)
    if f is not None:
        os.close(f)

def commit(root):
    for slot in drafts[root]:
        os.fsync(fds[root][slot])
    drafts[root].clear()

def over(root, is_last=False):
    """The other process has its turn.  After the last, it is killed: with no file open (F2)."""
    commit(root)
    for slot, f in list(fds[root].items()):
        if is_last or fcntl.fcntl(f, fcntl.F_GETFL) & os.O_ACCMODE != W:
            close(root, slot)

def removing(call):
    def run(at, *args):
        for slot in list(readers[at("")[:-1]]):
            close(at("")[:-1], slot)
        return call(at, *args)
    return run

def put(at, p, text, flags):
    f = os.open(at(p), flags, 0o644)
    try:
        os.write(f, text)
    finally:
        os.close(f)

def get(at, p):
    with open(at(p), "rb") as f:
        return f.read()

def rename(at, p, q, flags):
    if libc.renameat2(-100, at(p).encode(), -100, at(q).encode(), flags):
        raise OSError(ctypes.get_errno(), "renameat2")

def shown(at, s):
    """Times that were set; the commit has others, and before it there are none."""
    is_dir = stat.S_ISDIR(s.st_mode)
    unsure = is_dir or s.st_nlink == 0 or drafts[at("")[:-1]]
    set_s = 0 if unsure or life[:3] == "ttl" or s.st_mtime > 1e6 else s.st_mtime
    return (s.st_mode, s.st_nlink, s.st_uid, s.st_gid, set_s,
        0 if is_dir else s.st_size)

def truncate(at, p, n):
    if not os.path.isfile(at(p)) or os.stat(at(p)).st_size != n:    # F5
        os.truncate(at(p), n)

def opened(at, p, slot, flags):
    root = at("")[:-1]
    close(root, slot)
    if flags & T:
        commit(root)    # or what is written and truncated was empty before (F5)
        if os.path.exists(at(p)) and os.stat(at(p)).st_size == 0:
            flags &= ~T    # F5
    fds[root][slot] = os.open(at(p), flags, 0o600)
    if flags & (T | X):    # its mode comes late, too
        drafts[root].add(slot)

def on_handle(call):
    def run(at, slot, *args):
        f = fds[at("")[:-1]].get(slot)
        return None if f is None else call(f, *args)
    return run

def draft(call):
    def run(at, slot, *args):
        root = at("")[:-1]
        if slot not in fds[root]:
            return None
        ret = call(fds[root][slot], *args)
        drafts[root].update(copies[root].get(slot, {slot}))
        return ret
    return run

def cut(f, n):
    if os.fstat(f).st_size != n:
        os.ftruncate(f, n)

def reserve(f, n):
    s = os.fstat(f)
    if stat.S_ISREG(s.st_mode) and s.st_size < n:    # else disks differ on the time
        os.posix_fallocate(f, 0, n)

def end(f):
    return stat.S_ISREG(os.fstat(f).st_mode) and os.lseek(f, 0, os.SEEK_END)

def child(f, text):
    """It writes through its copy."""
    pid = os.fork()
    if pid == 0:
        try:
            os.write(f, text)
        finally:
            os._exit(0)
    os.waitpid(pid, 0)

def appends(f, text):
    """As long as it does."""
    flags = fcntl.fcntl(f, fcntl.F_GETFL)
    fcntl.fcntl(f, fcntl.F_SETFL, flags | A)
    try:
        return os.write(f, text)
    finally:
        fcntl.fcntl(f, fcntl.F_SETFL, flags)

def read(at, slot):
    root = at("")[:-1]
    if slot not in fds[root]:
        return None
    readers[root].update(copies[root].get(slot, {slot}))
    return os.pread(fds[root][slot], 20000, 0)

def copy(at, slot, to, off):
    root = at("")[:-1]
    if slot not in fds[root] or to not in fds[root]:
        return None
    f, g = fds[root][slot], fds[root][to]
    if os.path.samestat(os.fstat(f), os.fstat(g)):
        return None
    readers[root].update(copies[root].get(slot, {slot}))
    n = os.copy_file_range(f, g, 20000, 0, off)
    drafts[root].update(copies[root].get(to, {to}))
    return n

def dup(at, slot, to):
    root = at("")[:-1]
    if slot != to and slot in fds[root]:
        close(root, to)
        fds[root][to] = os.dup(fds[root][slot])
        copies[root][to] = copies[root].setdefault(slot, {slot})
        copies[root][to].add(to)
        for those in drafts, readers:
            if slot in those[root]:
                those[root].add(to)

slot = lambda: R.randrange(4)
mode = lambda: R.choice([0o644, 0o600, 0o755, 0o777])
times = lambda: (R.randrange(1, 999), R.randrange(1, 999))
text = lambda: b"%d " % R.randrange(10**9) * R.randrange(1, 300)
calls = [    # weight, call, its arguments
    (6, put, lambda: (path(), text(), R.choice([W | C | T, W | C, W | A,
        W | C | A, W | C | X, RW, W | T]))),
    (4, get, lambda: (path(),)),
    (2, truncate, lambda: (path(), R.randrange(5000))),
    (4, lambda at, p: os.mkdir(at(p)), lambda: (path(),)),
    (2, lambda at, p: os.rmdir(at(p)), lambda: (path(),)),
    (4, removing(lambda at, p: os.unlink(at(p))), lambda: (path(),)),
    (2, lambda at, p, q: os.link(at(p), at(q), follow_symlinks=False),
        lambda: (path(), path())),
    (2, lambda at, p, to: os.symlink(to, at(p)),
        lambda: (path(), R.choice(["a", "c", "../a", "b/c", "a/../b"]))),
    (2, lambda at, p: os.readlink(at(p)), lambda: (path(),)),
    (6, removing(rename), lambda: (path(), path(), R.choice([0, 0, 0, 1, 2]))),
    (2, lambda at, p, m: os.chmod(at(p), m), lambda: (path(), mode())),
    (2, lambda at, p, *to: os.chown(at(p), *to, follow_symlinks=False),
        lambda: (path(), R.randrange(3), R.randrange(-1, 3))),
    (2, lambda at, p, t: os.utime(at(p), t), lambda: (path(), times())),
    (6, lambda at, p: shown(at, os.lstat(at(p))), lambda: (path(),)),
    (2, lambda at, p: sorted(os.listdir(at(p))), lambda: (path(),)),
    (4, opened, lambda: (path(), slot(),
        R.choice([RD, RD | C, W | C, RW | C, W, RW, W | C | X, W | T,
        RW | C | T, W | C | A]))),
    (4, lambda at, slot: close(at("")[:-1], slot), lambda: (slot(),)),
    (4, draft(os.write), lambda: (slot(), text())),
    (2, draft(os.pwrite), lambda: (slot(), text(), R.randrange(5000))),
    (2, draft(cut), lambda: (slot(), R.randrange(5000))),
    (2, draft(child), lambda: (slot(), text())),
    (2, draft(appends), lambda: (slot(), text())),
    (1, draft(reserve), lambda: (slot(), R.randrange(1, 5000))),
    (2, copy, lambda: (slot(), slot(), R.randrange(5000))),
    (2, dup, lambda: (slot(), slot())),
    (4, read, lambda: (slot(),)),
    (2, on_handle(end), lambda: (slot(),)),
    (4, lambda at, slot: on_handle(lambda f: shown(at, os.fstat(f)))(at, slot),
        lambda: (slot(),)),
    (2, draft(os.fchmod), lambda: (slot(), mode())),
    (2, draft(os.fchown), lambda: (slot(), R.randrange(3), R.randrange(3))),
    (2, draft(os.utime), lambda: (slot(), times())),
    (2, on_handle(os.fsync), lambda: (slot(),)),
]
weights = [c[0] for c in calls]

def run(root, call, args):
    try:
        return call(lambda p: f"{root}/{p}", *args)
    except OSError as e:
        return errno.errorcode[e.errno]

def process(calls_of_it):
    """What it is told to call, there and there."""
    while True:
        n, args = calls_of_it.recv()
        if n is None:
            calls_of_it.send([run(root, lambda at, *last: over(at("")[:-1], *last), args)
                for root in (gov, ref)])
        else:
            calls_of_it.send([run(root, calls[n][1], args) for root in (gov, ref)])

def start():
    here, there = multiprocessing.Pipe()
    multiprocessing.get_context('fork').Process(target=process, args=(there,), daemon=True).start()
    return here

log, processes, turn = [], [start(), start()], 0
for step in range(steps):
    n, args = R.choices(range(len(calls)), weights)[0], ()
    if R.random() < 0.04:
        n = None
    else:
        args = calls[n][2]()
    processes[turn].send((n, args))
    a, b = processes[turn].recv()
    log.append((turn, n, *(str(x)[:40] for x in (*args, a, b))))
    if a != b:
        print("seed", seed, "step", step, file=sys.stderr)
        for entry in log[-12:]:
            print(*entry, file=sys.stderr)
        sys.exit(1)
    turn ^= n is None
for p in processes:
    p.send((None, (True,)))
    assert p.recv() == [None, None]
EOP

attributes() { (cd "$1/in" && find . -printf '%p %M %n %U %G %l\n' | sort); }

lives=(forever session ttl=1h)
compare_calls() {
	for i in 1 2; do
		# One deeper: links to ../a stay in a directory of their own.
		life=${lives[$(((seed + i) % 3))]}
		mkdir -p "$(host $i)/r$i.$seed" "$tmp/r$i.$seed/in"
		setfattr -n gov.lifetime -v "$life" "$(host $i)/r$i.$seed"
		mkdir "$(host $i)/r$i.$seed/in"
		python3 "$tmp/calls.py" "$(host $i)/r$i.$seed/in" \
		    "$tmp/r$i.$seed/in" "$seed$i" "${GOV_STEPS:-1000}" "$life" &
	done
	ok "O9: and another daemon takes over meanwhile" cluster restart 1
	for i in 1 2; do
		wait -n
		result $? "seed $seed: each call answers as it does elsewhere"
	done
	for i in 1 2; do
		sync_host "$(host $i)"
	done
	for i in 1 2; do
		is "$(attributes "$(host $((3 - i)))/r$i.$seed")" \
		    "$(attributes "$tmp/r$i.$seed")" \
		    "seed $seed: host $((3 - i)) has their types, modes and owners"
		ok "seed $seed: host $((3 - i)) shows what host $i made" \
		    diff -r --no-dereference "$(host $((3 - i)))/r$i.$seed" \
		    "$tmp/r$i.$seed"
	done
}

# across_hosts PART FAULT: one follower lags because of that fault
across_hosts() {
	local dir=$1.$2.$seed leader lagging status
	leader=$(cluster leader) || return
	lagging=$((leader % 3 + 1))
	mkdir "$(host "$leader")/$dir" "$tmp/$dir"
	for i in 1 2 3; do sync_host "$(host $i)"; done
	fault "$lagging" "$2" 20
	python3 "$GOV_SRC/tests/files/random_hosts.py" "$1" "$seed" $((${GOV_STEPS:-1000} / 50)) \
	    "$tmp/$dir" "$(host "$leader")/$dir" "$(host $((lagging % 3 + 1)))/$dir" \
	    "$(host "$lagging")/$dir"
	status=$?
	fault "$lagging" "$2" 0
	return $status
}

compare_paths() {
	for lag in wal_sync_delay_ms replay_delay_ms; do
		ok "F14: seed $seed, $lag: each change reaches the file that its path names" \
		    across_hosts paths $lag
	done
}

compare_locks() {
	for lag in wal_sync_delay_ms replay_delay_ms; do
		ok "L3: seed $seed, $lag: each holder reads what earlier holders wrote" \
		    across_hosts locks $lag
	done
}

for seed in $(seq "$GOV_SEED" $((GOV_SEED + ${GOV_SEEDS:-4} - 1))); do
	for part in ${GOV_PARTS:-calls paths locks}; do
		"compare_$part"
	done
done
ok "all hosts end in the same state" wait_for 10 same 1 2 3
done_testing
