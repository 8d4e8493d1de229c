"""The programs of lost_pages.t: KIND PATH.  Runs the steps on each line, and prints their results.

A step that fails gives the name of its error.  "put" gives the number of records after its commit.
"""
import errno
import fcntl
import mmap
import os
import sqlite3
import sys
from collections.abc import Callable

import lmdb

Steps = dict[str, Callable[[], object]]


def open_sqlite(path: str) -> Steps:
    def put() -> object:
        db.execute('insert into t values (0)')
        return db.execute('select count(*) from t').fetchone()[0]

    def begin() -> None:
        db.execute('begin immediate')
        db.execute('insert into t values (0)')

    def relax() -> None:
        db.execute('pragma synchronous=normal')

    def begin_other() -> None:
        other.executescript('''pragma journal_mode=wal; pragma cache_size=5;
            create table t as with recursive s(i) as (select 1 union select i + 1 from s limit 40)
                select 0 as n, zeroblob(3000) from s;
            pragma wal_checkpoint(truncate); update t set n = 1; begin immediate''')

    def spill_other() -> None:
        other.execute('update t set n = n + 1')  # exceeds the cache, so it writes frames

    def undo_other() -> object:
        other.rollback()
        return str(other.execute('select sum(n) from t').fetchone()[0])

    lock = os.open(path + '.lock', os.O_RDWR | os.O_CREAT)
    other = sqlite3.connect(path + '2', isolation_level=None)
    db = sqlite3.connect(path, isolation_level=None)
    db.execute('pragma journal_mode=wal')
    db.execute('create table if not exists t(x)')
    return {'put': put, 'begin': begin, 'commit': db.commit, 'rollback': db.rollback,
            'relax': relax, 'begin_other': begin_other, 'spill_other': spill_other,
            'undo_other': undo_other, 'exit': db.close,
            'lock': lambda: fcntl.flock(lock, fcntl.LOCK_EX),
            'unlock': lambda: fcntl.flock(lock, fcntl.LOCK_UN)}


def open_lmdb(path: str) -> Steps:
    def put() -> object:
        with env.begin(write=True) as txn:
            txn.put(os.urandom(16), b'')
        with env.begin() as txn:
            return sum(1 for _ in txn.cursor())

    env = lmdb.open(path)
    return {'put': put, 'exit': env.close}


def open_counter(path: str) -> Steps:
    def add() -> int:
        memory[0] += 1
        return memory[0]

    def reopen_lock() -> None:
        os.dup2(other := os.open(path + '.lock', os.O_RDWR), lock)
        os.close(other)

    fd, lock = (os.open(name, os.O_RDWR | os.O_CREAT) for name in (path, path + '.lock'))
    os.write(fd, bytes(mmap.PAGESIZE))
    os.fsync(fd)
    memory = mmap.mmap(fd, 0)
    return {'add': add, 'sync': memory.flush, 'close': reopen_lock, 'exit': memory.close,
            'lock': lambda: fcntl.flock(lock, fcntl.LOCK_EX),
            'unlock': lambda: fcntl.flock(lock, fcntl.LOCK_UN)}


def run(step: Callable[[], object]) -> object:
    try:
        return step() or 'ok'
    except OSError as e:
        return errno.errorcode[e.errno or 0]
    except (sqlite3.Error, lmdb.Error) as e:
        return f'ERROR({e})'


def main(kind: str, path: str) -> None:
    steps = {'sqlite': open_sqlite, 'lmdb': open_lmdb, 'counter': open_counter}[kind](path)
    print('ready', flush=True)
    for line in sys.stdin:
        print(*(run(steps[name]) for name in line.split()), flush=True)
        if 'exit' in line:
            break


main(*sys.argv[1:])
