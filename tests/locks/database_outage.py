"""The scenarios of database_outage.t, each with every kind of database on hosts 2, 3 and 4.

All three lose their sessions in one outage.  Host 2 only reconnects, host 3 is reloaded before and
during the outage, and host 4 installs a checkpoint.  Host 1 has the quorum.
The last arguments are the kinds that this kernel supports.
"""
import fcntl
import itertools
import multiprocessing
import os
import signal
import sqlite3
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import lmdb

from clusters import BUILD, Cluster, poll_for, read

CLUSTER = Cluster(sys.argv[1].removesuffix('/1/gov'), BUILD)
PLAIN, RELOADED, CHECKPOINT = VICTIMS = 2, 3, 4
WAYS = {PLAIN: 'an outage', RELOADED: 'a reload', CHECKPOINT: 'a checkpoint'}
KINDS = 'journal', 'wal', 'exclusive', 'lmdb'
FORKS = multiprocessing.get_context('fork')


class Database:
    """The connection of one process.  It is opened by its first use."""

    def __init__(self, kind, path):
        self.kind, self.path, self.db = kind, path, None
        self.second, self.writer, self.is_stopped = None, None, False

    def open(self):
        if self.kind == 'lmdb':
            self.db = self.db or lmdb.open(self.path, map_size=1 << 20, subdir=False)
            return
        if self.db is None:
            self.db = sqlite3.connect(self.path, isolation_level=None, timeout=0,
                                      check_same_thread=False)
            if self.kind == 'exclusive':
                self.db.execute('pragma locking_mode=exclusive')

    def create(self):
        self.open()
        if self.kind != 'lmdb':
            self.db.execute('pragma page_size=512')
            self.db.execute(f'pragma journal_mode={"delete" if self.kind == "journal" else "wal"}')
            self.db.execute('create table if not exists t(k)')

    def put(self, key):
        self.open()
        if self.kind == 'lmdb':
            with self.db.begin(write=True) as txn:
                txn.put(key.encode(), b'x')
        else:
            self.db.execute('insert into t values(?)', (key,))

    def keys(self):
        self.open()
        if self.kind == 'lmdb':
            with self.db.begin() as txn:
                return [key.decode() for key, _ in txn.cursor()]
        assert self.db.execute('pragma integrity_check').fetchall() == [('ok',)]
        return [key for key, in self.db.execute('select k from t')]

    def read_beside_second_connection(self):
        """The first connection locks the file, and the second one unlocks it."""
        self.second = sqlite3.connect(self.path, isolation_level=None)
        for db in self.db, self.second:
            db.execute('begin')
            db.execute('select k from t').fetchall()
        for db in self.db, self.second:
            db.execute('commit')

    def begin_large_transaction(self):
        """Its pages leave SQLite's cache before the commit."""
        self.db.execute('pragma cache_size=2')
        self.db.execute('begin')
        for _ in range(40):
            self.db.execute('insert into t values(?)', ('x' * 400,))

    def end_transaction(self, key):
        try:
            self.put(key)
            self.db.execute('commit')
        finally:
            self.db.rollback()

    def empty_wal(self):
        self.db.execute('pragma wal_checkpoint')

    def lock(self, path):
        fcntl.flock(os.open(path, os.O_RDWR), fcntl.LOCK_EX)

    def remove(self, path):
        os.unlink(path)

    def close(self):
        self.db.close()
        self.db = None

    def start_writing(self, record):
        def write():
            for n in itertools.takewhile(lambda _: not self.is_stopped, itertools.count()):
                try:
                    self.put(f'busy{n}')
                    with open(record, 'a', encoding='ascii') as file:
                        print(f'busy{n}', file=file)
                except (sqlite3.Error, lmdb.Error):
                    time.sleep(0.2)
                time.sleep(0.05)

        self.writer = threading.Thread(target=write)
        self.writer.start()

    def stop_writing(self):
        self.is_stopped = True
        self.writer.join()


def serve(pipe):
    db = Database(*pipe.recv())
    while True:
        method, *args = pipe.recv()
        try:
            pipe.send(getattr(db, method)(*args))
        except (sqlite3.Error, lmdb.Error, OSError, AssertionError) as error:
            pipe.send(Exception(repr(error)))


class User:
    """A process.  They are all forked before the first thread, and given a database later."""

    def __init__(self):
        self.pipe, theirs = FORKS.Pipe()
        self.process = FORKS.Process(target=serve, args=[theirs], daemon=True)
        self.process.start()
        theirs.close()

    def attempt(self, *call):
        """The result, or the exception."""
        try:
            self.pipe.send(call)
            return self.pipe.recv()
        except (EOFError, OSError):
            self.process.join()
            return Exception(f'exit status {self.process.exitcode}')

    def insist(self, *call):
        """A lock can take a moment to pass on, or to return."""
        end = time.monotonic() + 100
        while isinstance(result := self.attempt(*call), Exception):
            assert time.monotonic() < end and self.process.is_alive(), f'{call}: {result}'
            time.sleep(0.3)
        return result

    def kill(self):
        self.process.kill()
        self.process.join()


def gov(*words):
    CLUSTER.gov(*words).check_returncode()


def sync(host):
    assert poll_for(10, lambda: CLUSTER.gov('sync', CLUSTER.path(host, 'gov')).returncode == 0)


class Scenario:
    """Each step runs in all scenarios before the next one begins."""

    kinds, hosts, n_users = KINDS, VICTIMS, 3

    def __init__(self, kind, host):
        self.kind, self.host, self.error = kind, host, None
        self.name = f'{type(self).__name__}.{kind}.{host}'
        self.users = [User() for _ in range(self.n_users)]
        self.unused, self.acknowledged, self.numbers = iter(self.users), [], itertools.count()
        self.former = self.next = None

    def path(self, host, suffix=''):
        return CLUSTER.path(host, f'gov/config/{self.name}{suffix}')

    def lock_file(self):
        return self.path(1, '-lock' if self.kind == 'lmdb' else '')

    def user(self, host):
        user = next(self.unused)
        user.pipe.send((self.kind, self.path(host)))
        return user

    def put(self, user):
        user.insist('put', key := f'key{next(self.numbers)}')
        self.acknowledged.append(key)

    def is_refused(self, user):
        if (result := user.attempt('put', key := f'key{next(self.numbers)}')) is None:
            self.acknowledged.append(key)
        return result is not None

    def before(self):
        self.former = self.user(self.host)
        self.former.insist('create')
        for _ in range(3):
            self.put(self.former)

    def just_before(self):
        pass

    def at_cut(self):
        pass

    def during(self):
        pass

    def after(self):
        pass

    def verify(self):
        for user in self.users[:-1]:
            user.kill()  # a close would copy the WAL, and hide that it has lost its name
        self.users[-1].pipe.send((self.kind, self.path(1)))
        stored = self.users[-1].insist('keys')
        lost = [key for key in self.acknowledged if key not in stored]
        assert not lost, f'acknowledged commits are lost: {lost}'

    def play(self, step):
        try:
            if self.error is None:
                getattr(self, step)()
        except Exception as error:  # it is reported with the scenario
            self.error = f'{step}: {error!r}'


class Idle(Scenario):
    """L4: an idle user works again, and is still the only one"""

    def during(self):
        if self.kind == 'lmdb':  # its readers take no lock
            self.former.insist('keys')

    def after(self):
        self.put(self.former)
        assert self.is_refused(self.user(1)) == (self.kind != 'journal'), 'a second user'
        for _ in range(3):
            self.put(self.former)


class Delayed(Idle):
    """L4: so does one whose lock has gov.lock_delay"""

    kinds, hosts = ('wal', 'lmdb'), (PLAIN,)

    def just_before(self):
        os.setxattr(self.lock_file(), 'gov.lock_delay', b'5s')


class Pooled(Idle):
    """L4: so does a connection whose lock another one of its process has unlocked"""

    kinds, hosts = ('journal', 'wal'), (PLAIN, RELOADED)

    def just_before(self):
        self.former.insist('read_beside_second_connection')


class Refused(Idle):
    """L4: so does one whose commits were refused during the outage"""

    kinds, hosts = ('journal', 'exclusive', 'lmdb'), (RELOADED, CHECKPOINT)

    def during(self):
        assert self.is_refused(self.former) and self.is_refused(self.former)


class FormerLeader(Idle):
    """L9: and one that has lost another lock, whose fence stays"""

    kinds, hosts = ('exclusive', 'lmdb'), (PLAIN, RELOADED)

    def before(self):
        super().before()
        os.close(os.open(self.path(self.host, '.leader'), os.O_RDWR | os.O_CREAT))
        self.former.insist('lock', self.path(self.host, '.leader'))

    def during(self):
        with open(self.path(1, '.leader'), 'r+b') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            with open(self.path(1, '.data'), 'wb') as data:
                data.write(b'successor')

    def after(self):
        super().after()
        assert 'Stale' in str(self.former.attempt('remove', self.path(self.host, '.data')))


class Spanning(Idle):
    """O5: a transaction that stays open through the outage damages nothing"""

    kinds, hosts = ('wal', 'exclusive'), (PLAIN, RELOADED)

    def just_before(self):
        self.former.insist('begin_large_transaction')

    def after(self):
        if self.former.attempt('end_transaction', 'spanning') is None:
            self.acknowledged.append('spanning')
        self.former.insist('close')  # docs/limits.md: its WAL had uncommitted writes
        super().after()


class Late(Scenario):
    """F9: a database that is opened during the outage can write afterwards"""

    kinds, hosts = ('journal', 'wal'), (RELOADED, CHECKPOINT)  # an open on host 2 would wait

    def before(self):
        super().before()
        self.former.insist('close')

    def during(self):
        self.former.insist('open')

    def after(self):
        self.put(self.former)


class Standby(Scenario):
    """L9: a standby has opened the database, and its former user commits first"""

    def during(self):
        self.next = self.user(1)
        self.next.insist('keys')

    def after(self):
        if self.kind == 'journal':
            self.put(self.former)
        elif self.kind != 'wal':  # which would try for ten seconds
            assert self.is_refused(self.former), 'two users commit'
        self.put(self.next)


class Closer(Standby):
    """L9: the former user closes its database beside a standby"""

    kinds = 'wal', 'exclusive'

    def just_before(self):
        self.former.insist('empty_wal')

    def after(self):
        self.former.attempt('close')
        self.put(self.next)


class Visitor(Scenario):
    """L9: another host has used the database, and then a process beside its former user"""

    n_users = 4

    def during(self):
        self.put(visitor := self.user(1))
        visitor.insist('close')

    def after(self):
        self.is_refused(self.former)
        self.put(neighbor := self.user(self.host))
        if self.kind == 'journal':
            self.put(self.former)
        elif self.kind != 'wal':
            assert self.is_refused(self.former), 'two users commit'
        self.former.kill()
        self.put(neighbor)


class Broken(Scenario):
    """L7: a lock that is broken during the outage does not return"""

    kinds, is_broken = KINDS[1:], False

    def at_cut(self):
        # On a busy machine, the session may have ended by now.
        self.is_broken = CLUSTER.gov('lock', '--break', '--force', self.lock_file()).returncode == 0

    def after(self):
        if self.is_broken and self.host != CHECKPOINT:
            self.put(self.user(self.host))
            assert self.kind == 'wal' or self.is_refused(self.former), 'two users commit'
        else:
            self.is_refused(self.former)


class Busy(Scenario):
    """O5: a user that commits throughout the outage loses nothing"""

    statuses = (None,)

    def record(self):
        return f'{sys.argv[4]}/{self.name}'

    def just_before(self):
        self.former.insist('start_writing', self.record())

    def after(self):
        self.former.attempt('stop_writing')
        self.acknowledged += read(self.record()).split()
        assert self.former.process.exitcode in self.statuses, self.former.process.exitcode


class Overtaken(Busy):
    """L9: nor does a standby that takes over from it"""

    statuses = None, -signal.SIGBUS  # docs/limits.md

    def during(self):
        self.next = self.user(1)
        for _ in range(3):
            self.put(self.next)

    def after(self):
        super().after()
        self.put(self.next)


def drop(host, value):
    for way in 'in', 'out':
        CLUSTER.debug(host, 'fault', f'net_drop_{way}', value)


def has_health(host, word):
    return read(CLUSTER.path(host, 'gov/.gov/health')).startswith(word)


def reconnect(host):
    if host == RELOADED:
        CLUSTER.do('restart', host)  # that also ends the faults
    else:
        drop(host, 0)
    assert poll_for(20, lambda: has_health(host, 'ok')), f'host {host} does not return'
    # Any lock request makes the kernel drop outdated pages, which a mapping then asks for again.
    lock = CLUSTER.path(host, f'gov/locks/{host}')
    assert poll_for(10, lambda: CLUSTER.run('flock', lock, 'true').returncode == 0)


def discard_entries():
    """As in order/checkpoints.sh."""
    for n in range(16):
        if n >= 14:
            gov('checkpoint', '--state', CLUSTER.path(1, 'state'))
        with open(CLUSTER.path(1, 'gov/config/big'), 'wb') as file:
            file.write(os.urandom(900_000))


def main():
    classes = (Idle, Delayed, Pooled, Refused, FormerLeader, Spanning, Late, Standby, Closer,
               Visitor, Broken, Busy, Overtaken)
    scenarios = [cls(kind, host) for cls in classes for kind in cls.kinds for host in cls.hosts
                 if kind in sys.argv[5:]]

    def play(step, n_threads=len(scenarios)):
        with ThreadPoolExecutor(n_threads) as pool:
            list(pool.map(lambda scenario: scenario.play(step), scenarios))

    play('before', 8)
    CLUSTER.do('restart', RELOADED)
    CLUSTER.do('ready', 60)
    sync(1)
    play('just_before', 8)
    sync(CHECKPOINT)  # a checkpoint that hides its own last grant would prevent the retake
    for host in VICTIMS:
        drop(host, -1)
    play('at_cut')
    assert poll_for(10, lambda: all(has_health(host, 'lost') for host in VICTIMS))
    play('during')
    reconnect(PLAIN)
    reconnect(RELOADED)
    n_checkpoints = CLUSTER.log(CHECKPOINT).count('installed a checkpoint')
    discard_entries()
    reconnect(CHECKPOINT)
    assert CLUSTER.log(CHECKPOINT).count('installed a checkpoint') > n_checkpoints
    for host in VICTIMS:
        sync(host)
    play('after')
    play('verify', 8)
    for s in scenarios:
        print(f'{int(s.error is not None)}\t{s.__doc__} ({s.kind}, {WAYS[s.host]})')
        if s.error is not None:
            print(f'#\t{s.error}')
    print('done')


main()
