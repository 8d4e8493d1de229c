"""Host 1 overwrites a file that a service on host 2 has just mapped.

The service is protected for one second (F1), which a busy machine may use up.  Each test is
therefore repeated until its premise held; what it asserts must be true in every attempt.
"""
import fcntl
import itertools
import os
import subprocess
import time

from actors import CLUSTER, HOST, Actor, end_all, eq, ok, run_tests, until

OLD, NEW = 'old' * 10, 'new' * 2000
ATTEMPTS = 20
numbers = itertools.count()


def write(name, text):
    with open(f'{HOST[1]}/{name}', 'w') as f:
        f.write(text)


def wait_for_name(path):
    """A lookup would find it before it is replayed; a listing does not."""
    assert until(lambda: os.path.basename(path) in os.listdir(HOST[2] + '/config'))


class Scene:
    """The file is overwritten, and host 2 has granted a later lock."""

    def __init__(self, contents=(NEW,), other_prepares=None, locked=False):
        self.file = f'config/table{next(numbers)}'
        self.service, self.other = Actor(HOST[2]), Actor(HOST[2])
        write(self.file, OLD)
        write('locks/unrelated', '')
        if locked:
            write(self.file + '.lock', '')
            write(self.file + '.mine', '')
        os.getxattr(HOST[2], 'gov.sync')
        for actor in self.service, self.other:
            actor(f'import mmap; path = {self.file!r}; os.stat(path)')
            actor('lock = opened("locks/unrelated", os.O_RDONLY)')
        if other_prepares:
            self.other(other_prepares)
        self.began = time.monotonic()
        self.service('fd = opened(path, os.O_RDONLY)\n'
                     'table = mmap.mmap(fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ); table[0]')
        for text in contents:
            write(self.file, text)
        with open(HOST[2] + '/locks/unrelated') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)

    def is_protected(self):
        seen = self.service('[os.fstat(fd).st_size, table[:].decode()]')
        if time.monotonic() - self.began < 1:
            assert seen == [len(OLD), OLD], f'F1: the service saw {seen}'
        return seen == [len(OLD), OLD]


def check(text, attempt, want):
    """attempt() returns whether the service was still protected, and a result."""
    for _ in range(ATTEMPTS):
        protected, got = attempt()
        end_all()
        if protected or got != want:
            eq(got, want, text)
            return
    ok(False, text, 'host 2 never went on while the service had the old version')


def after_lock(call, **scene):
    def attempt():
        s = Scene(**scene)
        assert s.other('flock(lock, LOCK_EX)') is None
        return s.is_protected(), s.other(call)
    return attempt


def test_lock_holder():
    check('L3, O3: an unrelated lock is granted, and stat then has the new size',
          after_lock('os.stat(path).st_size'), len(NEW))
    check('O3: the holder opens the newest of several contents',
          after_lock('open(path).read()', contents=('a', 'bb', NEW)), NEW)
    check('O3: a listing does not bring the old size back',
          after_lock('[e.stat().st_size for e in os.scandir("config") if e.path == path]'),
          [len(NEW)])


def test_older_descriptor():
    aged = 'fd = opened(path, os.O_RDONLY); os.read(fd, 99); time.sleep(1.01)'

    def without_lock(call):
        s = Scene(other_prepares=aged)
        return s.is_protected(), s.other(call)
    check('F1: an older descriptor reads the new content from the start',
          lambda: without_lock('os.pread(fd, 9999, 0).decode()'), NEW)
    check('O3: lseek finds the new end, although it holds the inode lock',
          lambda: without_lock('os.lseek(fd, 0, os.SEEK_END)'), len(NEW))


def test_lock_on_the_file():
    def attempt():
        s = Scene(other_prepares='fd = opened(path)')
        protected = s.is_protected()
        s.other('flock(fd, LOCK_EX)')
        return protected, s.other('mmap.mmap(fd, 0, mmap.MAP_PRIVATE)[:].decode()')
    check('O3: a lock on the file itself waits for its new pages', attempt, NEW)


def test_service_locks():
    for name, lock in (('flock', 'flock(lock, LOCK_EX)'),
                       ('O_EXCL', 'opened(path + ".lock", os.O_RDWR | os.O_CREAT | os.O_EXCL)')):
        def attempt(lock=lock):
            s = Scene()
            protected = s.is_protected()
            s.service(lock)
            return protected, s.service('os.stat(path).st_size')
        check(f'O3: after {name}, the service itself sees the new size', attempt, len(NEW))


def test_service_locks_by_name():
    """Host 1 releases the lock after its write."""
    for name, lock in (('mkdir', 'os.mkdir(path + ".lock")'),
                       ('symlink', 'os.symlink("me", path + ".lock")'),
                       ('link', 'os.link("locks/unrelated", path + ".lock")'),
                       ('rename', 'os.rename(path + ".mine", path + ".lock")')):
        def attempt(lock=lock):
            s = Scene(locked=True)
            os.unlink(f'{HOST[1]}/{s.file}.lock')
            protected = s.is_protected()
            assert until(lambda: not os.path.exists(f'{HOST[2]}/{s.file}.lock'))
            return protected, [s.service(lock), s.service('os.stat(path).st_size')]
        check(f'O3: after {name}, the service itself sees the new size', attempt, [None, len(NEW)])


def test_order_without_locks():
    def attempt():
        s = Scene(other_prepares=(
            'table = mmap.mmap(opened(path, os.O_RDONLY), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)\n'
            'table[0]; time.sleep(1.01)'))
        write(s.file + '.later', 'x')
        protected = s.is_protected()
        wait_for_name(s.file + '.later')
        return protected, [s.service('os.stat(path).st_size'), s.other('table[:3].decode()')]
    check('O3: after a later revision, stat and an older mapping show the new content',
          attempt, [len(NEW), 'new'])


def test_older_mapping():
    def attempt():
        s = Scene(other_prepares=(
            'table = mmap.mmap(opened(path, os.O_RDONLY), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)\n'
            'table[0]; time.sleep(1.01)'))
        return s.is_protected(), s.other('flock(lock, LOCK_EX) or table[:3].decode()')
    check('O3: after a lock, an older mapping has the new content', attempt, 'new')


def test_inherited_descriptor():
    def attempt():
        s = Scene()
        s.service('import subprocess')
        size = s.service('int(subprocess.check_output(["stat", "-c%s", "-"], stdin=fd))')
        protected = s.is_protected()
        return protected, size if protected else len(OLD)
    check("F1: the service's child sees the old size through the descriptor", attempt, len(OLD))


def test_barrier():
    def attempt():
        s = Scene()
        protected = s.is_protected()
        os.getxattr(HOST[2], 'gov.sync')
        return protected, s.service('os.stat(path).st_size')
    check('O4: a barrier covers the mapped file', attempt, len(NEW))


def test_rename():
    def attempt():
        s = Scene()
        os.rename(f'{HOST[1]}/{s.file}', f'{HOST[1]}/{s.file}.moved')
        protected = s.is_protected()
        wait_for_name(s.file + '.moved')
        return protected, s.other('open(path + ".moved").read()')
    check('O2: a rename follows the content', attempt, NEW)


def test_event():
    def attempt():
        s = Scene(contents=('a', NEW), other_prepares=(
            'import ctypes; libc = ctypes.CDLL(None); events = libc.inotify_init()\n'
            'libc.inotify_add_watch(events, path.encode(), 8)'))  # IN_CLOSE_WRITE
        return s.is_protected(), s.other('os.read(events, 99) and open(path).read()')
    check('W2: the event comes, after the content', attempt, NEW)


def test_reload():
    def attempt():
        s = Scene()
        protected = s.is_protected()
        s.other.start('os.stat(path).st_size')
        subprocess.run([*CLUSTER, 'restart', '2'], check=True)
        return protected, s.other.wait()
    check('O3: a stat that waits across a restart gets the new size', attempt, len(NEW))


run_tests(globals(), 300)
print('done')
