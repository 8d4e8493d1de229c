"""ways.py: how programs share things in files, and what each must look like.

One object each: a register, a log, a set or a counter, in a directory of its own.
"""
import ctypes
import errno
import fcntl
import os
import random
import stat
import struct
import subprocess
import time
from contextlib import suppress
from typing import Any, Callable, Dict, List, Optional, Type

import linear
from client import Client, Maybe, libc

GOV = os.environ.get('GOV', 'gov')
NOTHING = '%08d' % 0
NOREPLACE, EXCHANGE = 1, 2  # of renameat2(2)
OFD_SETLKW = 38


def content(path: str, dir_fd: Optional[int] = None) -> str:
    fd = os.open(path, os.O_RDONLY, dir_fd=dir_fd)
    try:
        return os.read(fd, 1 << 20).decode()
    finally:
        os.close(fd)


def written(fd: int, text: str) -> None:
    """What close(2) says counts; where write(2) has failed that may still commit
    what there is."""
    try:
        os.write(fd, text.encode())
    except OSError as e:
        with suppress(OSError):
            os.close(fd)
        raise Maybe(e.errno, 'write')
    os.close(fd)


def put(path: str, text: str, flags: int = os.O_CREAT | os.O_TRUNC) -> None:
    written(os.open(path, os.O_WRONLY | flags, 0o644), text)


def rename(a: str, b: str, flags: int) -> None:
    if libc.renameat2(-100, a.encode(), -100, b.encode(), flags):
        raise OSError(ctypes.get_errno(), 'renameat2', a)


def exchange(a: str, b: str) -> None:
    rename(a, b, EXCHANGE)


class Way:
    """One of these for a round; all hosts do the same then, or all of it."""
    model: linear.Model = staticmethod(linear.register)
    state: Any = NOTHING
    exact = True  # names are opened: strict mounts ask the leader

    def __init__(self, r: random.Random) -> None:
        pass

    def title(self) -> str:
        return type(self).__name__

    def prepare(self, at: str) -> None:
        put(at + '/register', NOTHING)

    def read(self, at: str) -> Any:
        return content(at + '/register')

    def step(self, c: Client) -> None:
        if c.random.random() < c.reads:
            c.look(lambda: self.read(c.at), self.exact)
        else:
            self.change(c)

    def change(self, c: Client) -> None:
        raise NotImplementedError


class Renamed(Way):
    """mv new register"""

    def change(self, c: Client) -> None:
        value = c.unique()
        new = '%s/new.%s' % (c.at, value)
        put(new, value)
        if c.random.random() < 0.7:
            c.change('write', value, lambda: os.rename(new,
                c.at + '/register'))
        else:
            c.change('write', value, lambda: exchange(new,
                c.at + '/register'))
            os.unlink(new)


class InPlace(Way):
    """Written where it is, in all the ways that there are for that."""

    def __init__(self, r: random.Random) -> None:
        self.held: Optional[int] = None

    def change(self, c: Client) -> None:
        how = c.random.choice((self.truncated, self.synced, self.kept_open,
            self.put, self.put_if, self.updated))
        how(c, c.at + '/register', c.unique())

    def closed(self, run: Callable[[], None]) -> None:
        """F2: the draft of a close that was refused stays, for the process has
        the file open."""
        try:
            run()
        except OSError as e:
            if self.held is None:
                raise
            held, self.held = self.held, None
            with suppress(OSError):
                os.close(held)
            raise Maybe(e.errno, 'close')

    def truncated(self, c: Client, path: str, value: str) -> None:
        c.change('write', value,
            lambda: self.closed(lambda: put(path, value, os.O_TRUNC)))

    def synced(self, c: Client, path: str, value: str) -> None:
        c.change('write', value,
            lambda: self.closed(lambda: put(path, value, os.O_SYNC)))

    def kept_open(self, c: Client, path: str, value: str) -> None:
        """What fsync(2) refuses is a draft, and may be committed later."""
        def run() -> None:
            if self.held is None:
                self.held = os.open(path, os.O_WRONLY)
            try:
                os.pwrite(self.held, value.encode(), 0)
                os.fsync(self.held)
            except OSError as e:
                held, self.held = self.held, None
                os.close(held)
                raise Maybe(e.errno, 'fsync')
        c.change('write', value, run)

    def put(self, c: Client, path: str, value: str) -> None:
        c.change('write', value, lambda: gov_put(path, value))

    def put_if(self, c: Client, path: str, value: str) -> None:
        """As the example in gov(1)."""
        rev = os.getxattr(path, 'gov.rev').decode()
        old = content(path)
        if os.getxattr(path, 'gov.rev').decode() == rev:
            c.change('swap', (old, value), lambda: gov_put(path, value,
                '--if-rev=' + rev))

    def updated(self, c: Client, path: str, value: str) -> None:
        """F4: nobody else's update is lost."""
        fd = os.open(path, os.O_RDWR)
        try:
            old = os.read(fd, 100).decode()
            os.lseek(fd, 0, os.SEEK_SET)
        except OSError:
            os.close(fd)
            raise
        c.change('swap', (old, value),
            lambda: self.closed(lambda: written(fd, value)))


def gov_put(path: str, value: str, *options: str) -> None:
    done = subprocess.run([GOV, 'put', *options, path], input=value.encode(),
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if done.returncode == 5:
        raise OSError(errno.ETIMEDOUT, 'gov put')
    if done.returncode != 0:
        raise OSError(errno.ESTALE if done.returncode == 4 else errno.EIO,
            'gov put')


class Published(Way):
    """A release: a directory whose files belong together."""
    exact = False  # kernels keep what links say

    def __init__(self, r: random.Random) -> None:
        self.linked = r.random() < 0.5

    def title(self) -> str:
        return 'Published, ' + ('linked' if self.linked else 'exchanged')

    def release(self, at: str, value: str) -> str:
        path = '%s/rel.%s' % (at, value)
        os.mkdir(path)
        put(path + '/a', value)
        put(path + '/b', value)
        return path

    def prepare(self, at: str) -> None:
        path = self.release(at, NOTHING)
        if self.linked:
            os.symlink(os.path.basename(path), at + '/register')
        else:
            os.rename(path, at + '/register')

    def read(self, at: str) -> str:
        fd = os.open(at + '/register', os.O_RDONLY | os.O_DIRECTORY)
        try:
            a, b = content('a', fd), content('b', fd)
        finally:
            os.close(fd)
        return a if a == b else 'a is %s and b is %s' % (a, b)

    def change(self, c: Client) -> None:
        value = c.unique()
        path = self.release(c.at, value)
        if self.linked:
            link = '%s/link.%s' % (c.at, value)
            os.symlink(os.path.basename(path), link)
            c.change('write', value, lambda: os.rename(link,
                c.at + '/register'))
        else:
            c.change('write', value, lambda: exchange(path,
                c.at + '/register'))


class Appended(Way):
    """echo line >> log"""
    model = staticmethod(linear.log)
    state = ''

    def prepare(self, at: str) -> None:
        put(at + '/register', '')

    def change(self, c: Client) -> None:
        line = c.unique() + '\n'
        c.change('append', line, lambda: put(c.at + '/register', line,
            os.O_APPEND))


class Listed(Way):
    """The names in a directory.  Hosts race to make them, and to remove them."""
    model = staticmethod(linear.names)
    state: Any = frozenset()

    def prepare(self, at: str) -> None:
        os.mkdir(at + '/set')
        os.mkdir(at + '/tmp')

    def read(self, at: str) -> List[str]:
        return sorted(os.listdir(at + '/set'))

    def change(self, c: Client) -> None:
        if c.random.random() < 0.4:
            there = self.read(c.at)
            if there:
                name = c.random.choice(there[:3])
                c.change('remove', name, lambda: os.unlink('%s/set/%s' % (c.at,
                    name)))
            return
        name = '%d' % (time.monotonic() * 10)  # others have the same idea
        path = '%s/set/%s' % (c.at, name)
        if c.random.random() < 0.5:
            c.change('add', name, lambda: os.close(os.open(path,
                os.O_CREAT | os.O_EXCL | os.O_WRONLY)))
        else:
            new = '%s/tmp/%s' % (c.at, c.unique())
            put(new, name)
            c.change('add', name, lambda: os.link(new, path))
            os.unlink(new)


class Counted(Way):
    """A counter that only who has the lock adds to."""

    def __init__(self, r: random.Random) -> None:
        kinds = os.environ.get('SOAK_LOCKS', ','.join(sorted(KINDS))).split(',')
        self.kind = r.choice(kinds)

    def title(self) -> str:
        return 'Counted, ' + self.kind

    def prepare(self, at: str) -> None:
        super().prepare(at)
        if self.kind == 'gov lock':
            os.setxattr(at + '/register', 'gov.guard', ('/config/%s/register.lock' %
                at.split('/config/')[1]).encode())

    def change(self, c: Client) -> None:
        KINDS[self.kind](c, c.at + '/register')


def add_one(c: Client, fd: int, commit: Optional[Callable[[int], None]]
        ) -> None:
    """Closes it.  What commit, or else close(2), says is the outcome."""
    try:
        old = os.pread(fd, 8, 0).decode()
        new = '%08d' % (int(old) + 1)
    except OSError:
        os.close(fd)
        raise

    def run() -> None:
        try:
            os.pwrite(fd, new.encode(), 0)
            if commit is not None:
                commit(fd)
        except OSError as e:
            with suppress(OSError):
                os.close(fd)  # which tries again
            raise Maybe(e.errno, 'commit')
        try:
            os.close(fd)
        except OSError:
            if commit is None:
                raise
    c.change('swap', (old, new), run)


def with_kernel_lock(lock: Callable[[int, int], None], take: int, free: int
        ) -> Callable[[Client, str], None]:
    """The file itself is locked: no operation through a lost lock succeeds."""
    def run(c: Client, path: str) -> None:
        fd = os.open(path, os.O_RDWR)
        try:
            lock(fd, take)
        except OSError:
            os.close(fd)
            raise
        add_one(c, fd, c.random.choice((None, os.fsync,
            lambda fd: lock(fd, free))))
    return run


def lockf(fd: int, kind: int) -> None:
    fcntl.lockf(fd, kind)


def ofd(fd: int, kind: int) -> None:
    fcntl.fcntl(fd, OFD_SETLKW, struct.pack('hhqqi4x', kind, 0, 0, 0, 0))


def with_gov_lock(c: Client, path: str) -> None:
    """A blind writer, whom only the lock keeps from losing what others have added:
    what he writes too late is refused by gov.guard."""
    lock = subprocess.Popen([GOV, 'lock', '-w', '5', path + '.lock', '--', 'sh', '-c',
        'echo; read _'], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL)
    assert lock.stdin is not None and lock.stdout is not None
    try:
        if lock.stdout.read(1):
            old = content(path)
            new = '%08d' % (int(old) + 1)
            c.change('swap', (old, new), lambda: put(path, new, 0))
    finally:
        lock.stdin.close()
        lock.wait()
        lock.stdout.close()


def with_name(make: Callable[[str, int], None], free: Callable[[str], None]
        ) -> Callable[[Client, str], None]:
    """The lock is a name that says whose it is: so who isn't told whether he has
    it can look."""
    def mine(c: Client, path: str) -> bool:
        """Waits until that is known."""
        while True:
            try:
                os.getxattr(c.host.mount, 'gov.sync')
                lives = c.host.lives()
                return owner(path) == c.number
            except FileNotFoundError:
                if lives % 2 == 0 and c.host.lives() == lives:
                    return False
            except OSError:
                pass
            time.sleep(0.05)

    def run(c: Client, path: str) -> None:
        lock = path + '.lock'
        try:
            make(lock, 0o700 | c.number)
        except FileExistsError:
            return
        except OSError:
            if not mine(c, lock):
                return
        try:
            add_one(c, os.open(path, os.O_RDWR), c.random.choice((None,
                os.fsync)))
        finally:
            while True:
                try:
                    free(lock)
                    break
                except OSError:
                    if not mine(c, lock):
                        break
    return run


def owner(lock: str) -> int:
    """Its mode says that, or where it leads."""
    st = os.lstat(lock)
    if stat.S_ISLNK(st.st_mode):
        return int(os.readlink(lock), 8) & 0o77
    return stat.S_IMODE(st.st_mode) & 0o77


def moved(move: Callable[[str, str], None]) -> Callable[[str, int], None]:
    """A file of one's own gets the lock's name, if nobody has that."""
    def make(lock: str, mode: int) -> None:
        own = '%s.%o' % (lock, mode)
        os.close(os.open(own, os.O_CREAT | os.O_WRONLY, mode))
        move(own, lock)
    return make


KINDS: Dict[str, Callable[[Client, str], None]] = {
    'gov lock': with_gov_lock,
    'flock': with_kernel_lock(fcntl.flock, fcntl.LOCK_EX, fcntl.LOCK_UN),
    'lockf': with_kernel_lock(lockf, fcntl.LOCK_EX, fcntl.LOCK_UN),
    'ofd': with_kernel_lock(ofd, fcntl.F_WRLCK, fcntl.F_UNLCK),
    'O_EXCL': with_name(lambda path, mode: os.close(os.open(path,
        os.O_CREAT | os.O_EXCL | os.O_WRONLY, mode)), os.unlink),
    'mkdir': with_name(os.mkdir, os.rmdir),
    'link': with_name(moved(os.link), os.unlink),
    'rename': with_name(moved(lambda own, lock: rename(own, lock, NOREPLACE)),
        os.unlink),
    'symlink': with_name(lambda path, mode: os.symlink('%o' % mode, path),
        os.unlink),
}

WAYS: List[Type[Way]] = [Renamed, InPlace, Published, Appended, Listed, Counted]
