"""Two hosts make the same call, each at a chosen moment: same_call.py CASE DIR DIR [DIR].

Each DIR is the same directory on another host.  Prints what the case observed.
"""
import errno
import fcntl
import os
import signal
import sqlite3
import subprocess
import sys

from mounts import sync

CASE, *DIRS = sys.argv[1:]
CREATE = os.O_RDWR | os.O_CREAT


def read(path):
    sync(os.path.dirname(path))
    with open(path) as f:
        return f.read()


def records():
    """Both hosts open a missing file, and then add records under its lock."""
    fds = [os.open(f'{d}/records', CREATE) for d in DIRS]
    for n in range(6):
        fd = fds[n % 2]
        fcntl.lockf(fd, fcntl.LOCK_EX)
        os.lseek(fd, 0, os.SEEK_END)
        os.write(fd, b'%d' % (n + 1))
        os.fsync(fd)
        fcntl.lockf(fd, fcntl.LOCK_UN)
    return read(f'{DIRS[0]}/records')


def count_in_turns(name, flags):
    """The first holder creates the counter under the lock, and nobody closes or syncs it."""
    locks = [os.open(f'{d}/lock', CREATE) for d in DIRS]
    fds, seen = {}, ''
    for n in range(4):
        host = n % 2
        fcntl.flock(locks[host], fcntl.LOCK_EX)
        if host not in fds:
            fds[host] = os.open(f'{DIRS[host]}/{name}', flags if n == 0 else CREATE)
        count = 0 if n == 0 else int(os.pread(fds[host], 9, 0) or 0)
        os.pwrite(fds[host], b'%d' % (count + 1), 0)
        seen += str(count + 1)
        fcntl.flock(locks[host], fcntl.LOCK_UN)
    return seen


def counters():
    return ' '.join(count_in_turns(f'count{flags}', CREATE | flags)
                    for flags in (0, os.O_TRUNC, os.O_EXCL))


def use_database():
    with sqlite3.connect(f'{DIRS[0]}/{DIRS[1]}', timeout=300) as db:
        db.execute('create table if not exists t(a)')
        db.execute('insert into t values(1)')
    return 'done'


def databases():
    """SQLite's first start on all hosts at once."""
    counts = []
    for name in 'db1', 'db2', 'db3':
        starts = [subprocess.Popen([sys.executable, __file__, 'use_database', d, name],
                                   stdout=subprocess.DEVNULL) for d in DIRS]
        assert [start.wait() for start in starts] == [0] * len(DIRS)
        sync(DIRS[0])
        counts += sqlite3.connect(f'{DIRS[0]}/{name}').execute('select count(*) from t').fetchone()
    return counts


def killed():
    """What a writer leaves if it is killed, by the flags of its open."""
    for name, flags in ('rdwr', CREATE), ('trunc', CREATE | os.O_TRUNC), \
            ('wronly', os.O_WRONLY | os.O_CREAT):
        pid = os.fork()
        if pid == 0:
            os.write(os.open(f'{DIRS[0]}/killed.{name}', flags), b'{')
            os.kill(os.getpid(), signal.SIGKILL)
        os.waitpid(pid, 0)
    sync(*DIRS)
    names = [name for name in os.listdir(DIRS[1]) if name.startswith('killed.')]
    return {name: read(f'{DIRS[1]}/{name}') for name in names}


def look_then_append():
    """Unlike stat(2), readlink(2) does not wait for the replay.  It fails on a regular file."""
    there, here, looked_at, appended_to, script = DIRS
    try:
        os.readlink(f'{here}/{looked_at}')
    except OSError as e:
        assert e.errno == errno.EINVAL
    subprocess.run(script, shell=True, check=True, cwd=there)
    with open(f'{here}/{appended_to}', 'a') as f:
        print('appended', file=f)
    return 'done'


def save_after_mkdir():
    """One thread fails to create a moved file's name, and then saves through a switched link."""
    try:
        os.mkdir(f'{DIRS[1]}/cur/taken')
    except OSError as e:
        with open(f'{DIRS[1]}/current/placed', 'w'):
            return e.strerror


def guarded():
    """A program opens a new file first, and then takes the lock that its directory requires."""
    fd = os.open(f'{DIRS[0]}/late', CREATE)
    with open(DIRS[1]) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.write(fd, b'written')
        os.close(fd)
    return read(f'{DIRS[0]}/late')


print(globals()[CASE]())
