"""Consecutive random calls from different hosts, compared with the same calls on a local disk.

    random_hosts.py paths|locks SEED ROUNDS LOCAL_DIR DIR DIR LAGGING_DIR

Each DIR is the same empty directory on another host.  A call starts after the previous one has
returned, so only one result is correct.  The calls run as an ordinary user.
"""
import ctypes
import errno
import fcntl
import os
import random
import stat
import struct
import sys

from mounts import sync

PART, SEED, ROUNDS, LOCAL, *HOSTS = sys.argv[1:]
LAGGING = HOSTS[-1]
NOBODY = 65534
R = random.Random(int(SEED))
libc = ctypes.CDLL(None, use_errno=True)
log = []


def compare(what, got, want):
    if got != want:
        print(*log[-8:], sep='\n', file=sys.stderr)
        sys.exit(f'{PART}, seed {SEED}: {what}: {got}, but on the local disk: {want}')


def read(path):
    with open(path, 'rb') as f:
        return f.read()


def describe(path):
    s = os.lstat(path)
    if stat.S_ISLNK(s.st_mode):
        return os.readlink(path)
    if stat.S_ISDIR(s.st_mode):
        return oct(s.st_mode)
    names = sorted(n for n in os.listxattr(path) if n.startswith('user.n'))
    return oct(s.st_mode), s.st_nlink, read(path), *(os.getxattr(path, n) for n in names)


def tree(root):
    return {(f'{at}/{name}'[len(root):], describe(f'{at}/{name}'))
            for at, dirs, files in os.walk(root) for name in dirs + files}


def compare_trees(host):
    sync(host)
    got, want = tree(host), tree(LOCAL)
    compare(host, got - want, want - got)


def line():
    return b'%06d\n' % R.randrange(10**6)


# ---- paths: each function makes one change below root ----

DIRS = ['a', 'b', 'current']
NAMES = ['f', 'g', 'hard', 'new', 'sub']
# A lagging host may refuse a call because of its outdated names, but must not misdirect it.
OUTDATED = {'ENOENT', 'EEXIST'}


def write(root, path, flags, data):
    fd = os.open(f'{root}/{path}', flags, 0o644)
    os.write(fd, data)
    os.close(fd)


def rename(root, old, new):
    os.rename(f'{root}/{old}', f'{root}/{new}')


def exchange(root, one, other):
    if libc.renameat2(-100, f'{root}/{one}'.encode(), -100, f'{root}/{other}'.encode(), 2):
        raise OSError(ctypes.get_errno(), 'renameat2')


def link(root, old, new):
    os.link(f'{root}/{old}', f'{root}/{new}')


def symlink(root, path, target):
    os.symlink(target, f'{root}/{path}')


def call(root, name, path, *args):
    getattr(os, name)(f'{root}/{path}', *args)


def replacement(at, name, other):
    """Steps that give a path another meaning."""
    target = 'b' if os.readlink(f'{LOCAL}/current') == 'a' else 'a'
    return R.choice([
        [(write, f'{at}/new', os.O_WRONLY | os.O_CREAT, line()),
         (rename, f'{at}/new', f'{at}/{name}')],
        [(rename, f'{at}/{name}', f'{R.choice(DIRS)}/{other}')],
        [(exchange, f'{at}/{name}', f'{at}/{other}')],
        [(call, 'unlink', f'{at}/{name}')],
        [(symlink, 'next', target), (rename, 'next', 'current')],
        [(call, 'unlink', 'current'), (symlink, 'current', target)],
        [(exchange, 'a', 'b')],
        [(rename, 'a', 'old'), (rename, 'b', 'a'), (rename, 'old', 'b')],
    ])


def change(at, name):
    path, create = f'{at}/{name}', os.O_WRONLY | os.O_CREAT
    if R.random() < 0.5:
        flags = [create | os.O_TRUNC, create | os.O_APPEND, create | os.O_EXCL, create, os.O_RDWR]
        return [(write, path, R.choice(flags), line())]
    return R.choice([
        [(call, 'truncate', path, R.randrange(7))],
        [(call, 'chmod', path, 0o600 | R.randrange(0o100))],
        [(call, 'setxattr', path, 'user.n', line())],
        [(call, 'mkdir', f'{at}/sub')],
        [(call, 'rmdir', f'{at}/sub')],
        [(call, 'unlink', f'{at}/hard'), (link, path, f'{at}/hard')],
    ])


def attempt(root, function, *args):
    try:
        function(root, *args)
    except OSError as e:
        return errno.errorcode[e.errno]
    return 'success'


def has_stalled(host):
    """Replay that is stuck for two seconds, as on a stalled machine, is reported as EIO."""
    while not os.path.ismount(host):
        host = os.path.dirname(host)
    return any(row.startswith(b'govfs_parked_late') and int(row.split()[1]) > 0
               for row in read(f'{host}/.gov/metrics').splitlines())


def run_step(host, step):
    got, want = attempt(host, *step), attempt(LOCAL, *step)
    log.append((host, step[0].__name__, *step[1:], got))
    if got != want and (got in OUTDATED or (got == 'EIO' and has_stalled(host))):
        sync(host)
        got = attempt(host, *step)
    compare('result', got, want)


def paths():
    for at in 'ab':
        run_step(HOSTS[0], (call, 'mkdir', at))
        for name in 'fg':
            run_step(HOSTS[0], (write, f'{at}/{name}', os.O_WRONLY | os.O_CREAT, line()))
    run_step(HOSTS[0], (symlink, 'current', 'a'))
    for _ in range(int(ROUNDS)):
        for host in HOSTS:  # fill the kernels' caches
            sync(host)
            for path in ['old', 'next'] + [f'{at}/{name}' for at in DIRS for name in NAMES]:
                os.path.exists(f'{host}/{path}')
        at, (name, other) = R.choice(DIRS), R.sample('fg', 2)
        for host, replaces in (R.choice(HOSTS[:-1]), 1), (LAGGING, 0.25), (R.choice(HOSTS), 0.1):
            for step in replacement(at, name, other) if R.random() < replaces else change(at, name):
                run_step(host, step)
        compare_trees(HOSTS[0])


# ---- locks ----

def ofd_lock(fd, how):
    kind = fcntl.F_WRLCK if how == fcntl.LOCK_EX else fcntl.F_UNLCK
    fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', kind, 0, 0, 0, 0))


class Holder:
    """One host's program.  Its data files stay open when it releases the lock."""

    def __init__(self, root):
        self.root = root
        self.ledger = os.open(f'{root}/ledger', os.O_WRONLY | os.O_APPEND)
        self.records = os.open(f'{root}/records', os.O_RDWR)
        self.counter = os.open(f'{root}/counter', os.O_RDONLY)

    def append(self, data):
        os.write(self.ledger, data)

    def append_in_child(self, data):
        pid = os.fork()
        if pid == 0:
            self.append(data)
            os._exit(0)
        assert os.waitpid(pid, 0)[1] == 0

    def update(self, data):
        os.pwrite(self.records, data, int(data) % 4 * len(data))

    def rewrite(self, data):
        os.close(self.counter)
        self.counter = os.open(f'{self.root}/counter', os.O_WRONLY | os.O_TRUNC)
        os.write(self.counter, data)

    def hold(self, lock, writes, unlocks):
        """Returns the contents that the holder found."""
        fd = os.open(f'{self.root}/lock', os.O_RDWR)
        lock(fd, fcntl.LOCK_EX)
        found = (os.pread(self.records, 100, 0), read(f'{self.root}/counter'),
                 read(f'{self.root}/ledger'))
        for name, data in writes:
            getattr(self, name)(data)
        if unlocks:
            lock(fd, fcntl.LOCK_UN)
        os.close(fd)
        return found


def locks():
    for name in 'lock', 'ledger', 'records', 'counter':
        run_step(HOSTS[0], (write, name, os.O_WRONLY | os.O_CREAT, line()))
    sync(*HOSTS)
    pairs = [(Holder(host), Holder(LOCAL)) for host in HOSTS]
    # flock and fcntl locks do not exclude each other, so each seed uses one kind.
    lock = [fcntl.flock, fcntl.lockf, ofd_lock][int(SEED) % 3]
    for _ in range(int(ROUNDS)):
        holder, local = R.choice(pairs)
        names = R.sample(['append', 'append_in_child', 'update', 'rewrite'], R.randint(1, 3))
        turn = lock, [(name, line()) for name in names], R.random() < 0.6
        log.append((holder.root, *turn))
        compare('the holder read', holder.hold(*turn), local.hold(*turn))
    for holder, _ in pairs:
        for fd in holder.ledger, holder.records, holder.counter:
            os.close(fd)


def main():
    for root in LOCAL, HOSTS[0]:
        os.chown(root, NOBODY, NOBODY)
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)
    {'paths': paths, 'locks': locks}[PART]()
    for host in HOSTS:
        compare_trees(host)


main()
