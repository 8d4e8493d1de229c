"""Runs three steps on two hosts, and compares with a local disk.

    triples.py MODE COUNT LOCAL_DIR DIR LAGGING_DIR LAGGING_STATE

A step is a system call, a short idiom or a real program.  One host makes two steps in one thread,
and the other host makes one.  GOV_SEED selects the COUNT triples.  MODE is one of these:

    at-once   both hosts start together
    replay    the lagging host starts after the other has finished, while its replay is held
    disk      the same, while its Raft log writes are held

Prints how often each verdict was given:

    exact     a local disk gives these results and this tree
    stale     the lagging host's steps failed, or acted, as if the other host's came later
    limit     a program has acted on a stale read, or overlapped another step (docs/limits.md)
    foreign   a step failed with ESTALE, EIO or EBUSY, which a local disk never gives here
    wrong     anything else, such as a second successful rename, or hosts with different trees
"""
import collections
import contextlib
import errno
import functools
import itertools
import json
import os
import random
import shutil
import socket
import stat
import subprocess
import sys
import threading

from mounts import sync

MODE, COUNT, LOCAL, FIRST, LAGGING, STATE = sys.argv[1:]
SOURCE = f'{LOCAL}/source'
CREATE = os.O_WRONLY | os.O_CREAT
FOREIGN = {'Stale file handle': 'ESTALE', 'Input/output error': 'EIO', 'resource busy': 'EBUSY'}
HOLD = {'replay': 'replay_hold', 'disk': 'wal_sync_hold'}
VERDICTS = 'exact', 'stale', 'limit', 'foreign', 'wrong'


# ---- Steps.  Each gets a directory with a trailing slash, and a letter that marks its writes.

def write(path, flags, text):
    fd = os.open(path, flags, 0o644)
    try:
        os.write(fd, text.encode())
    finally:
        os.close(fd)


def replace(d, mark):
    write(f'{d}{mark}.tmp', CREATE, mark)
    os.rename(f'{d}{mark}.tmp', d + 'c')


def switch(d, mark):
    os.symlink('r2', f'{d}{mark}.tmp')
    os.rename(f'{d}{mark}.tmp', d + 'cur')


def calls(function, *operands):
    return {f'{function.__name__} {names}':
            lambda d, mark, names=names: function(*(d + name for name in names.split()))
            for names in operands}


CALLS = {
    **calls(os.rename, 'a c', 'b c', 'c a', 'a b', 'r1/f c', 'r1 r3'),
    **calls(os.link, 'b c', 'c e'),
    **calls(os.unlink, 'a', 'c'),
    **calls(os.mkdir, 'c'),
    **calls(os.stat, 'c'),
    'symlink c': lambda d, mark: os.symlink('b', d + 'c'),
    'excl c': lambda d, mark: os.close(os.open(d + 'c', CREATE | os.O_EXCL, 0o644)),
    'chmod c': lambda d, mark: os.chmod(d + 'c', 0o700),
}
IDIOMS = {
    'append c': lambda d, mark: write(d + 'c', CREATE | os.O_APPEND, mark),
    'save c': lambda d, mark: write(d + 'c', CREATE | os.O_TRUNC, mark),
    'save cur/f': lambda d, mark: write(d + 'cur/f', CREATE | os.O_TRUNC, mark),
    'replace c': replace,
    'switch cur': switch,
}
# These read a file, or open a directory, and exit 0 after they have acted on that.
ACT_ON_READS = ['sed -i s/o/{mark}/ {d}c', 'sed -i s/o/{mark}/ {d}a', 'cp -r {source}/. {d}cur/',
                'mv {d}b {d}cur/', 'install -D -m 644 {source}/c {d}cur/f']
PROGRAMS = [
    *ACT_ON_READS, 'ln -sf b {d}c', 'ln -f {d}b {d}c', 'ln -sfn r2 {d}cur', 'mv {d}a {d}c',
    'mv {d}c {d}b', 'install -m 644 {source}/c {d}c', 'cp {source}/c {d}c', 'cp -r {source}/. {d}',
    'rsync -rlI {source}/ {d}', 'rm -f {d}c', 'tar -C {d} -xf {source}.tar',
    'git --git-dir={source}.git --work-tree={d} checkout -qf main -- .',
]
STEPS = [*CALLS, *IDIOMS, *PROGRAMS]


def run_program(command, d, mark):
    index = f'{LOCAL}/index.{mark}'
    done = subprocess.run(command.format(d=d, source=SOURCE, mark=mark).split(), text=True,
                          capture_output=True,
                          env={**os.environ, 'LC_ALL': 'C', 'GIT_INDEX_FILE': index})
    with contextlib.suppress(FileNotFoundError):
        os.unlink(index)
    foreign = [name for text, name in FOREIGN.items() if text in done.stderr]
    return foreign[0] if foreign else 'failed' if done.returncode != 0 else 'ok'


def run_step(name, d, mark):
    if name in PROGRAMS:
        return run_program(name, d, mark)
    try:
        (CALLS.get(name) or IDIOMS[name])(d, mark)
    except OSError as e:
        code = errno.errorcode[e.errno]
        return code if code in FOREIGN.values() else 'failed'
    return 'ok'


def prepare(d):
    for release in 'r1', 'r2':
        os.makedirs(d + release)
        write(f'{d}{release}/f', CREATE, f'old {release}')
    os.symlink('r1', d + 'cur')
    for name in 'ab':
        write(d + name, CREATE, f'old {name}')


def prepare_source():
    os.mkdir(SOURCE)
    for name in 'cf':
        write(f'{SOURCE}/{name}', CREATE, f'source {name}')
    os.symlink('f', f'{SOURCE}/a')
    subprocess.run('''tar -cf ../source.tar a c f && git init -qb main --bare ../source.git &&
        export GIT_DIR=../source.git GIT_WORK_TREE=. && git add . &&
        git -c user.name=test -c user.email=test commit -qm source''',
                   shell=True, check=True, cwd=SOURCE)


def describe(path):
    s = os.lstat(path)
    if stat.S_ISLNK(s.st_mode):
        return '-> ' + os.readlink(path)
    if stat.S_ISDIR(s.st_mode):
        return f'{s.st_mode:o} {tree(path)}'
    with open(path) as f:
        return f'{s.st_mode:o} {s.st_nlink} {f.read()}'


def tree(d):
    names = sorted(name for name in os.listdir(d) if not name.endswith('.tmp'))
    return '{' + ', '.join(f'{name}: {describe(f"{d}/{name}")}' for name in names) + '}'


# ---- The judge.  An order is a tuple of (step, mark), and results are keyed by the mark.

@functools.cache
def run_locally(order):
    d = f'{LOCAL}/run/'
    prepare(d)
    outcome = {mark: run_step(name, d, mark) for name, mark in order}, tree(d)
    shutil.rmtree(d)
    return outcome


def is_explained(order, results, found):
    """A step that has failed may be left out."""
    failed = [step for step in order if results[step[1]] != 'ok']
    for size in range(len(failed) + 1):
        for omitted in itertools.combinations(failed, size):
            wanted, wanted_tree = run_locally(tuple(s for s in order if s not in omitted))
            if wanted_tree == found and all(results[mark] == wanted[mark] for mark in wanted):
                return True
    return False


def orders_of(first, second):
    return [order for order in itertools.permutations(first + second)
            if all(tuple(s for s in order if s in steps) == steps for steps in (first, second))]


def is_limit(first, second, results):
    if MODE == 'at-once':
        return any(name not in CALLS for name, _ in first + second)
    stopped_halfway = any(name in PROGRAMS and results[mark] != 'ok' for name, mark in second)
    return stopped_halfway or any(name in ACT_ON_READS for name, _ in second)


def judge(first, second, results, trees):
    if set(results.values()) & set(FOREIGN.values()):
        return 'foreign'
    if trees[0] != trees[1]:
        return 'wrong'
    orders = orders_of(first, second)
    exact_orders = orders if MODE == 'at-once' else [first + second]
    if any(run_locally(order) == (results, trees[0]) for order in exact_orders):
        return 'exact'
    if any(is_explained(order, results, trees[0]) for order in orders):
        return 'stale'
    return 'limit' if is_limit(first, second, results) else 'wrong'


# ---- govfs

def request(operation, **arguments):
    CONTROL.write(json.dumps({'request': operation, 'request_id': 1, **arguments}) + '\n')
    CONTROL.flush()
    reply = json.loads(CONTROL.readline())
    assert reply['ok'], reply


def run_on_hosts(dirs, first, second):
    results = {}

    def run(d, steps):
        for name, mark in steps:
            results[mark] = run_step(name, d, mark)

    lagging = threading.Thread(target=run, args=(dirs[1], second))
    if MODE == 'at-once':
        lagging.start()
        run(dirs[0], first)
    else:
        request('fault', name=HOLD[MODE], value=1)
        run(dirs[0], first)
        if MODE == 'replay':
            request('barrier')  # only the replay lags, not the database
        lagging.start()
        # The steps get this long to act on outdated names.  No verdict depends on the time.
        lagging.join(0.15)
        request('fault', name=HOLD[MODE], value=0)
    lagging.join()
    return results


def sample():
    """If a host lags, the other host's first step changes something."""
    while True:
        steps = tuple(zip(RANDOM.choices(STEPS, k=3), 'XYZ'))
        n_first = RANDOM.choice((1, 1, 2))
        if MODE == 'at-once' or run_locally(steps[:1])[1] != run_locally(())[1]:
            return steps[:n_first], steps[n_first:]


def run_case(number):
    first, second = sample()
    dirs = [f'{top}/{number}/' for top in (FIRST, LAGGING)]
    prepare(dirs[0])
    sync(FIRST, LAGGING)
    # The kernels cache every name, and in every second case that c is missing.
    for d, name in itertools.product(dirs, ('a', 'b', 'cur/f', 'r2/f', 'c')[:4 + number % 2]):
        os.path.exists(d + name)
    results = run_on_hosts(dirs, first, second)
    sync(FIRST, LAGGING)
    trees = [tree(d) for d in dirs]
    verdict = judge(first, second, results, trees)
    if verdict in ('foreign', 'wrong'):
        print(f'{verdict}: {MODE}, case {number}: {first} and {second} gave {results}',
              *dict.fromkeys(trees), sep='\n    ', file=sys.stderr)
    return verdict


RANDOM = random.Random(f'{os.environ.get("GOV_SEED", 1)} {MODE}')
control = socket.socket(socket.AF_UNIX)
control.connect(f'{STATE}/control')
CONTROL = control.makefile('rw')
os.umask(0o022)
prepare_source()
counts = collections.Counter(run_case(number) for number in range(int(COUNT)))
print(*(counts[verdict] for verdict in VERDICTS))
