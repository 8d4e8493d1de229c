"""Runs changes to two names and a child from several hosts, and compares with a local disk.

    concurrent_calls.py [--sample N] [--verbose] MODE LOCAL_DIR DIR STATE DIR...

Each DIR is the same directory on another host, and STATE is the first host's state directory.
That host makes the last change.  MODE says when:

    at-once   all changes start together
    replay    after the other changes have returned, while its replay is held
    disk      the same, while its Raft log writes are held

Without --sample, every combination of changes runs in every initial state.  A result consists of
each change's errno and of the tree that each host then shows.  It is one of these:

    exact     a local disk gives it; for at-once, with some order of the system calls
    error     a local disk gives it without some changes, which have failed and changed nothing
    known     wrong, because the kernel does not ask govfsd; see is_known()
    wrong     anything else

Prints the four counts.  The changes run as an ordinary user.
"""
import argparse
import collections
import contextlib
import ctypes
import errno
import fcntl
import functools
import itertools
import json
import os
import random
import shutil
import socket
import stat
import struct
import sys
import threading

from mounts import sync

NOBODY = 65534
MTIME = 1000
RENAME_NOREPLACE, RENAME_EXCHANGE = 1, 2
CREATE = os.O_WRONLY | os.O_CREAT
HOLD = {'replay': ('replay_hold', 1), 'disk': ('wal_sync_hold', 1)}
# The last change gets this long to act on outdated names, before its host may catch up.
HOLD_S = 0.015
libc = ctypes.CDLL(None, use_errno=True)


# ---- Changes.  Each is a generator that yields between its system calls.  `n' numbers the host.

def content(n):
    """Any mix of these is valid JSON, so that a validator accepts it."""
    return b'%d' % (n + 1) * 3


@contextlib.contextmanager
def opened(path, flags, **more):
    fd = os.open(path, flags, 0o644, **more)
    try:
        yield fd
    finally:
        os.close(fd)


def walk(path, flags):
    """The kernel reads a link and creates its target in two steps, also on a local disk."""
    creates_target = flags & (os.O_CREAT | os.O_EXCL) == os.O_CREAT
    if creates_target and path.startswith(OPTIONS.local) and os.path.islink(path):
        path = os.path.join(os.path.dirname(path), os.readlink(path))
        yield
    return path


def write(name, flags):
    def run(root, n):
        path = yield from walk(f'{root}/{name}', flags)
        with opened(path, flags) as fd:
            yield
            os.write(fd, content(n))
    return run


def replace(root, n):
    temporary = f'{root}/.{n}.tmp'
    with opened(temporary, CREATE) as fd:
        os.write(fd, content(n))
    os.rename(temporary, f'{root}/a')
    yield from ()


def copy_into(root, n):
    """As `cp c a/' does."""
    with opened(f'{root}/a', os.O_PATH | os.O_DIRECTORY) as directory:
        yield
        with opened('c', CREATE | os.O_TRUNC, dir_fd=directory) as fd:
            yield
            os.write(fd, content(n))


def lock_with_flock(fd, is_local):
    fcntl.flock(fd, fcntl.LOCK_EX | (fcntl.LOCK_NB if is_local else 0))


def lock_with_fcntl(fd, is_local):
    """On the local disk, one process plays all hosts, so it needs locks per descriptor."""
    fcntl.fcntl(fd, fcntl.F_OFD_SETLK if is_local else fcntl.F_SETLKW,
                struct.pack('hhqqi4x', fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0))


def record(lock):
    def run(root, n):
        path = yield from walk(f'{root}/a', os.O_CREAT)
        with opened(path, os.O_RDWR | os.O_CREAT) as fd:
            yield
            lock(fd, root.startswith(OPTIONS.local))
            os.lseek(fd, 0, os.SEEK_END)
            yield
            os.write(fd, content(n))
            os.fsync(fd)
    return run


def create(root, n):
    path = yield from walk(f'{root}/a', os.O_CREAT)
    os.close(os.open(path, os.O_RDONLY | os.O_CREAT, 0o644))


def call(function, *names):
    def run(root, n):
        function(*(f'{root}/{name}' for name in names), n)
        yield from ()
    return run


def rename(old, new, flags=0):
    def renameat2(old_path, new_path, n):
        if libc.renameat2(-100, old_path.encode(), -100, new_path.encode(), flags) != 0:
            raise OSError(ctypes.get_errno(), 'renameat2')
    return call(renameat2, old, new)


CHANGES = {
    'save a': write('a', CREATE | os.O_TRUNC),
    'save b': write('b', CREATE | os.O_TRUNC),
    'save a/c': write('a/c', CREATE | os.O_TRUNC),
    'save-rdwr a': write('a', os.O_RDWR | os.O_CREAT | os.O_TRUNC),
    'save-excl a': write('a', CREATE | os.O_EXCL),
    'overwrite a': write('a', os.O_WRONLY),
    'append a': write('a', CREATE | os.O_APPEND),
    'replace a': replace,
    'copy-into a': copy_into,
    'flock-record a': record(lock_with_flock),
    'fcntl-record a': record(lock_with_fcntl),
    'create a': create,
    'mknod a': call(lambda p, n: os.mknod(p, 0o644), 'a'),
    'mkdir a': call(lambda p, n: os.mkdir(p, 0o755), 'a'),
    'mkdir a/c': call(lambda p, n: os.mkdir(p, 0o755), 'a/c'),
    'symlink a b': call(lambda p, _, n: os.symlink('b', p), 'a', 'b'),
    'link a b': call(lambda p, q, n: os.link(p, q, follow_symlinks=False), 'a', 'b'),
    'link b a': call(lambda p, q, n: os.link(p, q, follow_symlinks=False), 'b', 'a'),
    'unlink a': call(lambda p, n: os.unlink(p), 'a'),
    'unlink b': call(lambda p, n: os.unlink(p), 'b'),
    'unlink a/c': call(lambda p, n: os.unlink(p), 'a/c'),
    'rmdir a': call(lambda p, n: os.rmdir(p), 'a'),
    'rename a b': rename('a', 'b'),
    'rename b a': rename('b', 'a'),
    'rename a/c b': rename('a/c', 'b'),
    'rename b a/c': rename('b', 'a/c'),
    'noreplace a b': rename('a', 'b', RENAME_NOREPLACE),
    'exchange a b': rename('a', 'b', RENAME_EXCHANGE),
    'truncate a': call(lambda p, n: os.truncate(p, n + 1), 'a'),
    'chmod a': call(lambda p, n: os.chmod(p, 0o741 + n), 'a'),
    'utime a': call(lambda p, n: os.utime(p, (MTIME + n, MTIME + n)), 'a'),
    'setxattr a': call(lambda p, n: os.setxattr(p, 'user.n', content(n)), 'a'),
}

# What a and b are at first.  A link is a symbolic link to b, and a full directory has the file c.
STATES = [
    ('missing', 'missing'), ('missing', 'file'), ('missing', 'full'),
    ('file', 'missing'), ('file', 'file'), ('hard', 'file'),
    ('empty', 'missing'), ('empty', 'file'),
    ('full', 'missing'), ('full', 'empty'), ('full', 'full'),
    ('link', 'file'), ('link', 'full'),
]


def prepare(root, state):
    os.mkdir(root)
    for name, kind, data in ('b', state[1], b'88888'), ('a', state[0], b'99999'):
        path = f'{root}/{name}'
        if kind in ('empty', 'full'):
            os.mkdir(path)
        if kind in ('file', 'full'):
            with opened(path if kind == 'file' else f'{path}/c', CREATE) as fd:
                os.write(fd, data)
        elif kind == 'link':
            os.symlink('b', path)
        elif kind == 'hard':
            os.link(f'{root}/b', path)


def describe(path):
    s = os.lstat(path)
    if stat.S_ISLNK(s.st_mode):
        return '-> ' + os.readlink(path)
    facts = f'{s.st_mode:o} {s.st_mtime if s.st_mtime < 2 * MTIME else ""}'
    if 'user.n' in os.listxattr(path):
        facts += f' n={os.getxattr(path, "user.n")}'
    if stat.S_ISDIR(s.st_mode):
        return f'{facts} {tree(path)}'
    with open(path, 'rb') as f:
        return f'{facts} {s.st_nlink} {s.st_size} {f.read()}'


def tree(root):
    names = sorted(name for name in os.listdir(root) if not name.endswith('.tmp'))
    return '{' + ', '.join(f'{name}: {describe(f"{root}/{name}")}' for name in names) + '}'


def advance(steps):
    """Makes the next system call.  Returns the change's result, or None if it has more calls."""
    try:
        return next(steps)
    except StopIteration:
        return 'ok'
    except OSError as e:
        return errno.errorcode[e.errno]


def finish(steps):
    while (result := advance(steps)) is None:
        pass
    return result


# ---- The local disk.  `changes' has a name for each host, or None.

@functools.cache
def run_locally(state, changes, order, whole):
    """Each number in `order' gives that host a system call, or its whole change."""
    root = f'{OPTIONS.local}/run'
    prepare(root, state)
    steps = {n: CHANGES[name](root, n) for n, name in enumerate(changes) if name}
    results = [None] * len(changes)
    for n in order:
        results[n] = finish(steps[n]) if whole else advance(steps[n])
    for generator in steps.values():
        generator.close()
    outcome = tuple(results), tree(root)
    shutil.rmtree(root)
    return outcome


def serial_outcomes(state, changes):
    hosts = tuple(n for n, name in enumerate(changes) if name)
    orders = itertools.permutations(hosts) if OPTIONS.mode == 'at-once' else [hosts]
    return [run_locally(state, changes, order, True) for order in orders]


def interleaved_outcomes(state, changes, order=()):
    outcome = run_locally(state, changes, order, False)
    unfinished = [n for n, name in enumerate(changes) if name and outcome[0][n] is None]
    if 'EAGAIN' in outcome[0]:
        return  # that lock would have waited
    if not unfinished:
        yield outcome
    for n in unfinished:
        yield from interleaved_outcomes(state, changes, (*order, n))


def is_possible(state, changes, outcome):
    if outcome in serial_outcomes(state, changes):
        return True
    return OPTIONS.mode == 'at-once' and outcome in interleaved_outcomes(state, changes)


def is_known(state, changes):
    """The exceptions of F14, "Outdated paths" in govfs-caveats(7)."""
    if OPTIONS.mode == 'at-once':
        return False
    if changes[-1] == 'copy-into a':
        return state[0] in ('empty', 'full', 'link')
    if changes[-1] == 'create a':  # govfsd cannot tell it from a read, because O_CREAT is removed
        return state[0] in ('file', 'hard', 'link')
    return state[0] == 'hard' and changes[-1] in ('rename a b', 'rename b a', 'exchange a b')


def judge(state, changes, results, trees):
    if len(set(trees)) > 1:
        return 'wrong'
    failed = [n for n, result in enumerate(results) if result != 'ok']
    for size in range(len(failed) + 1):
        for omitted in itertools.combinations(failed, size):
            def without(values, omitted=omitted):
                return tuple(None if n in omitted else v for n, v in enumerate(values))
            if is_possible(state, without(changes), (without(results), trees[0])):
                return 'error' if omitted else 'exact'
    return 'known' if is_known(state, changes) else 'wrong'


def is_useful(state, changes):
    """Leaves out a case that another one repeats, or in which the first changes do nothing."""
    involves_b = any(name.endswith(' b') or ' b ' in name for name in changes)
    is_first_for_a = state == next(s for s in STATES if s[0] == state[0])
    if not (involves_b or is_first_for_a or state[0] == 'link'):
        return False
    if OPTIONS.mode == 'at-once':
        outcomes = serial_outcomes(state, changes)
        return all(any(o[0][n] == 'ok' for o in outcomes) for n in range(len(changes)))
    first = serial_outcomes(state, (*changes[:-1], None))[0]
    both = serial_outcomes(state, changes)[0]
    alone = serial_outcomes(state, (None,) * (len(changes) - 1) + changes[-1:])[0]
    return set(first[0]) == {'ok', None} and 'ok' in (both[0][-1], alone[0][-1])


def all_cases():
    if OPTIONS.mode == 'at-once':
        combinations = itertools.combinations_with_replacement(CHANGES, len(DIRS))
    else:
        combinations = itertools.product(CHANGES, repeat=len(DIRS))
    return [case for case in itertools.product(STATES, combinations) if is_useful(*case)]


def sampled_cases():
    """In every second case, all hosts make the same change."""
    cases = []
    while len(cases) < OPTIONS.sample:
        changes = RANDOM.choices(list(CHANGES), k=len(DIRS))
        if len(cases) % 2 == 0:
            changes = changes[:1] * len(DIRS)
        case = RANDOM.choice(STATES), tuple(changes)
        if is_useful(*case) and case not in cases:
            cases.append(case)
    return cases


# ---- govfs

def request(operation, **arguments):
    CONTROL.write(json.dumps({'request': operation, 'request_id': 1, **arguments}) + '\n')
    CONTROL.flush()
    reply = json.loads(CONTROL.readline())
    assert reply['ok'], reply


def run_on_hosts(roots, changes):
    """Each change has a new thread, because govfsd remembers a thread's last call."""
    results = [None] * len(changes)
    start = threading.Barrier(len(changes) if OPTIONS.mode == 'at-once' else 1)

    def run(n):
        start.wait()
        results[n] = finish(CHANGES[changes[n]](roots[n], n))

    threads = [threading.Thread(target=run, args=(n,)) for n in range(len(changes))]
    if OPTIONS.mode == 'at-once':
        for thread in RANDOM.sample(threads, len(threads)):
            thread.start()
    else:
        fault, value = HOLD[OPTIONS.mode]
        request('fault', name=fault, value=value)
        for thread in threads[:-1]:
            thread.start()
            thread.join()
        if OPTIONS.mode == 'replay':
            request('barrier')  # only the replay lags, not the database
        threads[-1].start()
        threads[-1].join(HOLD_S)
        request('fault', name=fault, value=0)
    for thread in threads:
        thread.join()
    return tuple(results)


def run_case(number, state, changes):
    roots = [f'{directory}/{number}' for directory in DIRS]
    prepare(roots[0], state)
    sync(*DIRS[1:])
    # The kernels cache every name, and in every second case that the others are missing.
    for root, name in itertools.product(roots, ('a', 'b', 'a/c', 'b/c')):
        if number // 2 % 2 == 0 or os.path.lexists(f'{roots[0]}/{name}'):
            os.path.exists(f'{root}/{name}')
    results = run_on_hosts(roots, changes)
    sync(*DIRS)
    trees = [tree(root) for root in roots]
    verdict = judge(state, changes, results, trees)
    if verdict == 'wrong' or (OPTIONS.verbose and verdict != 'exact'):
        print(f'{verdict}: {OPTIONS.mode}, a and b are {state}: {changes} gave {results}',
              *dict.fromkeys(trees), sep='\n    ', file=sys.stderr)
    return verdict


parser = argparse.ArgumentParser()
parser.add_argument('--sample', type=int)
parser.add_argument('--verbose', action='store_true')
parser.add_argument('mode', choices=['at-once', *HOLD])
parser.add_argument('local')
parser.add_argument('last')
parser.add_argument('state')
parser.add_argument('others', nargs='+')
OPTIONS = parser.parse_args()
DIRS = [*OPTIONS.others, OPTIONS.last]
RANDOM = random.Random(f'{os.environ.get("GOV_SEED", 1)} {OPTIONS.mode}')

os.umask(0o022)
CASES = sampled_cases() if OPTIONS.sample else all_cases()
control = socket.socket(socket.AF_UNIX)
control.connect(f'{OPTIONS.state}/control')
CONTROL = control.makefile('rw')
os.setgroups([])
os.setgid(NOBODY)
os.setuid(NOBODY)

counts = collections.Counter(run_case(number, *case) for number, case in enumerate(CASES))
print(*(counts[verdict] for verdict in ('exact', 'error', 'known', 'wrong')))
