"""The programs of databases.t.

  hold KIND PATH PID_FILE         commits the key "held", and keeps the database open
  watch lmdb PATH PID_FILE        keeps the database open for reading
  thaw sqlite DIR NAME...         prints the databases that it can write only after it thaws DIR
  keys KIND PATH                  prints the keys
  write KIND PATH NAME            commits keys for ever, and prints each after its commit
  stress KIND DIR SEED ROUNDS     runs a writer on each host, kills writers and reloads hosts
"""
import itertools
import os
import random
import select
import signal
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

import diskcache
import lmdb

Database = tuple[Callable[[str], object], Callable[[], list[str]]]  # put and list


@contextmanager
def open_sqlite(path: str) -> Iterator[Database]:
    with closing(sqlite3.connect(path, isolation_level=None, timeout=0)) as db:
        db.execute('pragma journal_mode=wal')
        db.execute('create table if not exists t(x)')
        yield (lambda key: db.execute('insert into t values(?)', (key,)),
               lambda: [key for key, in db.execute('select x from t')])
        assert db.execute('pragma quick_check').fetchall() == [('ok',)]


@contextmanager
def open_diskcache(path: str) -> Iterator[Database]:
    with diskcache.Cache(path) as cache:
        yield lambda key: cache.set(key, key, retry=True), lambda: list(cache)


@contextmanager
def open_lmdb(path: str) -> Iterator[Database]:
    def put(key: str) -> None:
        with env.begin(write=True) as txn:
            txn.put(key.encode(), key.encode())

    def keys() -> list[str]:
        with env.begin() as txn:
            return [key.decode() for key, _ in txn.cursor()]

    with lmdb.open(path) as env:
        yield put, keys


OPENERS = {'sqlite': open_sqlite, 'diskcache': open_diskcache, 'lmdb': open_lmdb}


def in_turn(kind: str, path: str, work: Callable[[Database], object]) -> None:
    """Repeats the work while another process has the database.  Other errors are raised."""
    while True:
        try:
            with OPENERS[kind](path) as db:
                work(db)
            return
        except (sqlite3.OperationalError, lmdb.Error) as e:
            if not any(text in str(e) for text in ('is locked', 'temporarily unavailable')):
                raise
        time.sleep(random.uniform(0.02, 0.1))


def write(kind: str, path: str, name: str) -> None:
    keys = (f'{name}.{n}' for n in itertools.count())

    def commit_some(db: Database) -> None:
        for key in itertools.islice(keys, 3):
            db[0](key)
            os.write(1, f'{key}\n'.encode())

    while True:
        in_turn(kind, path, commit_some)
        time.sleep(0.15)  # the others' turn


def stress(kind: str, top: str, seed: int, n_rounds: int) -> None:
    choice, names, committed = random.Random(seed), itertools.count(), set()
    paths = [f'{top}/{host}/gov/config/stress.{kind}' for host in (1, 2, 3)]

    def sync() -> None:
        for path in paths:
            os.getxattr(os.path.dirname(path), 'gov.sync')

    def start(path: str) -> 'subprocess.Popen[bytes]':
        return subprocess.Popen([sys.executable, __file__, 'write', kind, path, str(next(names))],
                                stdout=subprocess.PIPE, bufsize=0)

    def kill(writer: 'subprocess.Popen[bytes]') -> None:
        writer.kill()
        committed.update(writer.communicate()[0].decode().split())
        assert writer.returncode == -signal.SIGKILL, 'a writer has failed'

    def await_commit(writer: 'subprocess.Popen[bytes]') -> None:
        assert writer.stdout is not None
        for patience_s in 0, 120:  # earlier commits, and then a new one
            if select.select([writer.stdout], [], [], patience_s)[0]:
                committed.update(writer.stdout.read(65536).decode().split())
            else:
                assert patience_s == 0, 'a writer never gets its turn'

    in_turn(kind, paths[0], lambda db: None)
    sync()
    writers = [start(path) for path in paths]
    try:
        for _ in range(n_rounds):
            victim, reloaded = choice.randrange(3), choice.randrange(3)
            subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', top, 'restart',
                            str(reloaded + 1)], check=True, stdout=subprocess.DEVNULL)
            await_commit(writers[victim])
            time.sleep(choice.uniform(0, 0.02))  # into its next commit, or its close
            kill(writers[victim])
            writers[victim] = start(paths[victim])
        while writers:
            await_commit(writers[-1])
            kill(writers.pop())
    finally:
        for writer in writers:
            writer.kill()
    sync()
    for path in paths:
        stored: list[str] = []
        in_turn(kind, path, lambda db: stored.extend(db[1]()))
        lost = committed - set(stored)
        assert not lost, f'seed {seed}: {len(lost)} of {len(committed)} commits are lost'


def thaw(top: str, names: tuple[str, ...]) -> None:
    def commits(name: str) -> bool:
        try:
            connections[name].execute("insert into t values('thawed')")
        except sqlite3.OperationalError:
            return False
        return True

    connections = {name: sqlite3.connect(f'{top}/{name}', isolation_level=None) for name in names}
    refused = [name for name in names if not commits(name)]
    subprocess.run(['gov', 'thaw', top], check=True, stdout=subprocess.DEVNULL)
    print(*filter(commits, refused))


def stay(pid_file: str) -> None:
    with open(pid_file, 'w', encoding='ascii') as f:
        print(os.getpid(), file=f)
    signal.pause()


def main(action: str, kind: str, path: str, *args: str) -> None:
    if action == 'stress':
        stress(kind, path, int(args[0]), int(args[1]))
    elif action == 'write':
        write(kind, path, args[0])
    elif action == 'thaw':
        thaw(path, args)
    elif action == 'watch':
        with lmdb.open(path, readonly=True):
            stay(args[0])
    else:
        with OPENERS[kind](path) as (put, keys):
            if action == 'keys':
                print(*keys())
                return
            put('held')
            stay(args[0])


main(*sys.argv[1:])
