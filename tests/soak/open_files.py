"""open_files.py: services that keep their files open, under faults that leave the mount in place.

The clients of soak.py open a file for each operation.  These programs open theirs once, and repeat
an operation that fails.  After each fault, every program must succeed again.  At the end, another
host must have everything that was acknowledged.

A program with locks may reopen its files after an error that lasts, as govfs-caveats(7) says, but
only if it was busy during the fault, has a writable mapping (L4), or meets a checkpoint.

A round has each fault twice: while those programs are busy, and while they are idle.
GOV_SEED draws the order and the victims, and rounds go on for SOAK_SECONDS (default: one round).
SOAK_FAULTS selects faults, separated by commas.
"""
import fcntl
import itertools
import mmap
import os
import random
import signal
import sqlite3
import subprocess
import time
from contextlib import closing, contextmanager, suppress

import lmdb

from client import Cells, child
from faults import GOV, checkpoints
from rounds import TMP, cluster_and_hosts, say

PATIENCE = 120
LASTING_ERRORS = 8
PAGE = mmap.PAGESIZE
cluster, _ = cluster_and_hosts()
BUSY, IDLE, MAY_REOPEN, OVER = range(4)
phase = Cells(1)


def top(host):
    return cluster.mount(host) + '/config/app'


def neighbor(host):
    return host % len(cluster.hosts) + 1


def eventually(condition):
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        with suppress(OSError):
            if condition():
                return True
        time.sleep(0.2)
    return False


def read(path):
    with open(path, errors='replace') as file:
        return file.read()


# ---- programs ----

class Program:
    """step() stores a value and returns it, or raises an error."""
    has_locks = True

    def __init__(self, host):
        self.host, self.name = host, f'{type(self).__name__} on host {host}'
        self.journal = f'{TMP}/{type(self).__name__}.{host}'
        open(self.journal, 'w').close()
        self.pid = child(self.run)

    def run(self):
        with open(self.journal, 'a', buffering=1) as journal:
            is_open, errors = False, 0
            for n in itertools.count():
                time.sleep(0.3 + random.random())
                began, now = time.monotonic(), phase[0]
                if now == OVER:
                    with suppress(OSError):
                        self.close()
                    return
                if now == IDLE and self.has_locks:
                    print(began, 'idle', '-', file=journal)
                    continue
                try:
                    if errors >= LASTING_ERRORS and is_open:
                        is_open = False
                        print(began, 'reopens', '-', file=journal)
                        self.close()
                    if not is_open:
                        self.open(top(self.host))
                        is_open, errors = True, 0
                    print(began, 'ok', self.step(f'{self.host}-{n}'), file=journal)
                    errors = 0
                # SQLite also reports a read that fails with EIO as a malformed database.
                except (OSError, sqlite3.DatabaseError, lmdb.Error) as error:
                    print(began, 'error', error, file=journal)
                    errors = errors + 1 if self.may_reopen(now) else 0

    def may_reopen(self, now):
        return self.has_locks and now == MAY_REOPEN

    def close(self):
        pass

    def results(self):
        return [line.split(' ', 2) for line in read(self.journal).split('\n')[:-1]]

    def count_since(self, moment, kind):
        return sum(float(at) > moment and result == kind for at, result, _ in self.results())

    def works_since(self, moment):
        return self.count_since(moment, 'ok') > 0

    def acknowledged(self):
        return [value for _, result, value in self.results() if result == 'ok']

    def lost(self):
        return set(self.acknowledged()) - set(self.stored(top(neighbor(self.host))))


class Sqlite(Program):
    """All hosts share this database, which has a rollback journal."""
    pragmas = ()

    def path(self, at):
        return at + '/shared.db'

    def open(self, at):
        self.db = sqlite3.connect(self.path(at), timeout=3, isolation_level=None)
        for pragma in self.pragmas:
            self.db.execute('pragma ' + pragma)
        self.db.execute('create table if not exists t(value primary key)')

    def step(self, value):
        self.db.execute('insert into t values(?)', (value,))
        return value

    def close(self):
        self.db.close()

    def stored(self, at):
        with closing(sqlite3.connect(self.path(at), timeout=PATIENCE)) as db:
            assert db.execute('pragma integrity_check').fetchone() == ('ok',), self.name
            return [value for value, in db.execute('select value from t')]


class SqliteWal(Sqlite):
    pragmas = ('journal_mode=wal', 'wal_autocheckpoint=20')

    def path(self, at):
        return f'{at}/{type(self).__name__}{self.host}.db'


class SqliteExclusiveWal(SqliteWal):
    pragmas = ('locking_mode=exclusive', *SqliteWal.pragmas)


class Lmdb(Program):
    def open(self, at):
        self.env = lmdb.open(f'{at}/lmdb{self.host}', map_size=900 << 10)

    def step(self, value):
        with self.env.begin(write=True) as transaction:
            transaction.put(value.encode(), b'')
        return value

    def close(self):
        self.env.close()

    def stored(self, at):
        self.open(at)
        with self.env, self.env.begin() as transaction:
            return [key.decode() for key, _ in transaction.cursor()]


class Log(Program):
    has_locks = False

    def open(self, at):
        self.fd = os.open(at + '/log', os.O_WRONLY | os.O_APPEND)

    def step(self, value):
        os.write(self.fd, value.encode() + b'\n')
        os.fsync(self.fd)
        return value

    def stored(self, at):
        return read(at + '/log').split()


class MappedCounter(Program):
    """Two pages have the same number.  A successful unlock acknowledges an increment."""

    def open(self, at):
        self.fd = os.open(at + '/counter', os.O_RDWR)
        self.map = mmap.mmap(self.fd, 2 * PAGE)

    def step(self, _):
        fcntl.flock(self.fd, fcntl.LOCK_EX)
        first, second = int(self.map[:12]), int(self.map[PAGE:PAGE + 12])
        self.map[:12] = self.map[PAGE:PAGE + 12] = b'%012d' % (first + 1)
        fcntl.flock(self.fd, fcntl.LOCK_UN)
        assert first == second, (first, second)
        return first + 1

    def may_reopen(self, now):
        return True

    def close(self):
        self.map.close()
        os.close(self.fd)

    def stored(self, at):
        """An increment was overwritten if another host was told the same number."""
        others = {value for p in programs if isinstance(p, MappedCounter) and p is not self
                  for value in p.acknowledged()}
        return {str(n + 1) for n in range(int(read(at + '/counter')[:12]))} - others


class Heartbeat(Program):
    """It never syncs, so it works only if another host sees its beats."""
    has_locks = False

    def open(self, at):
        self.fd = os.open(f'{at}/ttl/{self.host}', os.O_WRONLY | os.O_CREAT)

    def step(self, _):
        os.pwrite(self.fd, b'%014.3f\n' % time.monotonic(), 0)

    def works_since(self, moment):
        return float(read(f'{top(neighbor(self.host))}/ttl/{self.host}') or 0) > moment

    def lost(self):
        return set()


# ---- faults: each returns whether it has happened ----

@contextmanager
def partitioned(*hosts):
    def drop(value):
        for host, way in itertools.product(hosts, ('in', 'out')):
            assert eventually(lambda: cluster.point(host, 'net_drop_' + way, value))
    drop(-1)
    try:
        yield
    finally:
        drop(0)


def loses_session(host):
    return eventually(lambda: read(cluster.mount(host) + '/.gov/health').startswith('lost'))


def heartbeat_expires(host):
    return eventually(lambda: str(host) not in os.listdir(top(neighbor(host)) + '/ttl'))


def lost_session(host):
    with partitioned(host):
        return loses_session(host) and heartbeat_expires(host)


def lost_quorum(host):
    with partitioned(*cluster.hosts):
        return all(loses_session(each) for each in cluster.hosts)


def checkpoint(host):
    def installed():
        return read(f'{cluster.directory}/{host}/log').count('installed a checkpoint')
    before = installed()
    with partitioned(host):
        has_expired = heartbeat_expires(host)
        eventually(lambda: checkpoints(cluster, [h for h in cluster.hosts if h != host], 2))
    return has_expired and eventually(lambda: installed() > before)


def freeze(host):
    def gov(*arguments):
        return eventually(lambda: subprocess.run([GOV, *arguments, top(host)],
                                                 capture_output=True).returncode == 0)
    began = time.monotonic()
    log = next(p for p in programs if isinstance(p, Log) and p.host == host)
    is_refused = gov('freeze', '-m', 'soak') and eventually(
        lambda: log.count_since(began, 'error') > 3)
    return gov('thaw') and is_refused


def reload(host):
    return subprocess.run([cluster.script, cluster.directory, 'restart', str(host)]).returncode == 0


def reload_in_outage(host):
    with partitioned(host):
        return loses_session(host) and reload(host)


def pause(host):
    pid = cluster.pid(host)
    os.kill(pid, signal.SIGSTOP)
    try:
        return heartbeat_expires(host)
    finally:
        os.kill(pid, signal.SIGCONT)


FAULTS = [lost_session, lost_quorum, checkpoint, freeze, reload, reload_in_outage, pause]


# ---- the run ----

def prepare():
    os.makedirs(top(1) + '/ttl')
    os.setxattr(top(1) + '/ttl', 'gov.lifetime', b'ttl=8s')
    open(top(1) + '/log', 'w').close()
    with open(top(1) + '/counter', 'wb') as file:
        file.write((b'%012d' % 0).ljust(PAGE, b'\0') * 2)
    sync_hosts()


def sync_hosts():
    for host in cluster.hosts:
        assert eventually(lambda: os.getxattr(cluster.mount(host), 'gov.sync'))


def all_work(when):
    moment, stuck = time.monotonic(), set(programs)

    def is_done():
        for program in list(stuck):
            with suppress(OSError):
                if program.works_since(moment):
                    stuck.remove(program)
        return not stuck
    say(int(not eventually(is_done)), 'each program works ' + when)
    for program in stuck:
        say('#', f'{program.name} is stuck: {program.results()[-3:]}')
    return not stuck


def survives(fault, host, during):
    title = f"{fault.__name__} of host {host}, while {'idle' if during == IDLE else 'busy'}"
    phase[0] = during
    began = time.monotonic()
    if during == IDLE:
        lockers = [p for p in programs if p.has_locks]
        assert eventually(lambda: all(p.count_since(began, 'idle') for p in lockers))
    say(int(not fault(host)), 'the fault happens: ' + title)
    if during == IDLE:  # until each host has a session again
        assert eventually(lambda: all(read(cluster.mount(each) + '/.gov/health').startswith('ok')
                                      for each in cluster.hosts))
    phase[0] = BUSY if during == IDLE and fault != checkpoint else MAY_REOPEN
    return all_work('after ' + title)


def run_faults():
    say('#', 'seed ' + os.environ['GOV_SEED'])
    draw = random.Random(int(os.environ['GOV_SEED']))
    end = time.monotonic() + float(os.environ.get('SOAK_SECONDS', 0))
    faults = [f for f in FAULTS
              if f.__name__ in os.environ.get('SOAK_FAULTS', f.__name__).split(',')]
    while True:
        cases = list(itertools.product(faults, (BUSY, IDLE)))
        for fault, during in draw.sample(cases, len(cases)):
            if not survives(fault, draw.choice(cluster.hosts), during):
                return
        if time.monotonic() > end:
            return


def ends_cleanly(program):
    def has_ended():
        return os.waitid(os.P_PID, program.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    if not eventually(has_ended):
        os.kill(program.pid, signal.SIGKILL)
    status = os.waitstatus_to_exitcode(os.waitpid(program.pid, 0)[1])
    if status != 0:
        say('#', f'{program.name} has ended with status {status}')
    return status == 0


prepare()
programs = [kind(host) for host in cluster.hosts for kind in
            (Sqlite, SqliteWal, SqliteExclusiveWal, Lmdb, Log, MappedCounter, Heartbeat)]
if all_work('at first'):
    run_faults()
phase[0] = OVER
say(int(not all([ends_cleanly(p) for p in programs])), 'no program crashes or hangs')
sync_hosts()
for each in programs:
    if not isinstance(each, Heartbeat):
        lost = sorted(each.lost())
        say(int(bool(lost)), f'{each.name} has lost {lost or "none"} of '
            f'{len(each.acknowledged())} acknowledged writes, and reopened '
            f'{each.count_since(0, "reopens")} times')
say('done', '')
