"""The directed cases of mapped.t.  Without arguments, lists them; otherwise runs NAME in DIR."""
import errno
import fcntl
import mmap
import os
import select
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

PAGE = mmap.PAGESIZE
NAME, TOP = sys.argv[1:] or ('', '')
A, B, C = PATHS = [f'{TOP}/{host}/gov/config/{NAME}' for host in (1, 2, 3)]


def sync() -> None:
    for path in PATHS:
        os.getxattr(os.path.dirname(path), 'gov.sync')


def save(path: str, content: bytes) -> None:
    with open(path, 'wb') as f:
        f.write(content)
    sync()


def load(path: str) -> bytes:
    sync()
    with open(path, 'rb') as f:
        return f.read()


def fault(name: str, value: int) -> None:
    subprocess.run(['gov', 'debug', 'fault', '--state', f'{TOP}/1/state', '--', name, str(value)],
                   check=True, stdout=subprocess.DEVNULL)


def start(work: Callable[[], object]) -> int:
    pid = os.fork()
    if pid == 0:
        try:
            work()
        except BaseException:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    return pid


def finish(*pids: int) -> None:
    assert [os.waitpid(pid, 0)[1] for pid in pids] == [0] * len(pids)


def map_file(path: str) -> tuple[int, mmap.mmap]:
    fd = os.open(path, os.O_RDWR)
    return fd, mmap.mmap(fd, 0)


def lock(path: str) -> int:
    fd = os.open(path, os.O_RDONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    return fd


def count(path: str, memory: mmap.mmap) -> None:
    for _ in range(10):
        assert memory[0] < 30  # a look without the lock
        fd = lock(path + '.lock')
        memory[0] += 1
        os.close(fd)


def counter() -> None:
    """L8: a mapped counter on three hosts loses no increment"""
    save(A, bytes(PAGE))
    finish(*[start(lambda: count(path, map_file(path)[1])) for path in PATHS])
    assert load(A)[0] == 30


def sized() -> None:
    """L8: nor does one whose users each set the file's size before they map it"""
    save(A, bytes(PAGE))
    fds = [os.open(path, os.O_RDWR | os.O_CREAT) for path in PATHS]
    for fd in fds:
        os.ftruncate(fd, PAGE)
    for path, fd in zip(PATHS, fds):
        count(path, mmap.mmap(fd, 0))
    lock(B + '.lock')
    assert load(B)[0] == 30


def count_after_growth(paths: list[str], sizes: list[int], has_lock_file: bool,
                       writes: bool = False, reads: bool = False) -> None:
    """All of the processes have grown and mapped the file before the first one counts."""
    users = []
    for path, size in zip(paths, sizes):
        (is_mapped, mapped), (may_count, go) = os.pipe(), os.pipe()

        def use(path: str = path, size: int = size, mapped: int = mapped,
                may_count: int = may_count) -> None:
            fd = os.open(path, os.O_RDWR | os.O_CREAT)
            if reads:
                os.pread(fd, 1, 0)
            if writes:
                os.pwrite(fd, b'\0', size - 1)
            else:
                os.ftruncate(fd, size)
            memory = mmap.mmap(fd, size)
            held = os.open(path + '.lock', os.O_RDONLY) if has_lock_file else fd
            assert writes or memory[0] == 0  # after a write, F4 would refuse the commit
            os.write(mapped, b'.')
            os.read(may_count, 1)
            for _ in range(10):
                fcntl.flock(held, fcntl.LOCK_EX)
                memory[0] += 1
                fcntl.flock(held, fcntl.LOCK_UN)
            memory.close()
            os.close(fd)

        users.append((start(use), go))
        os.close(mapped)
        os.read(is_mapped, 1)
    for _, go in users:
        os.write(go, b'.')
    finish(*[pid for pid, _ in users])
    assert load(B) == bytes([30]).ljust(max(sizes), b'\0'), (paths, sizes, load(B)[0])
    os.unlink(A)
    sync()


def first_use() -> None:
    """L8: nor one whose users all find it empty, and grow it"""
    for paths in PATHS, [A] * 3:
        for has_lock_file in True, False:
            count_after_growth(paths, [PAGE] * 3, has_lock_file)
            count_after_growth(paths, [PAGE] * 3, has_lock_file, writes=True)
            count_after_growth(paths, [PAGE] * 3, has_lock_file, reads=True)
        count_after_growth(paths, [PAGE, 2 * PAGE, 3 * PAGE], True)


def grown_after_read(is_mapped: bool = False) -> None:
    """F4: a writer that has read and grown the file stays on the version that it has read"""
    save(A, b'1' + bytes(99))
    fd = os.open(A, os.O_RDWR)
    assert os.pread(fd, 1, 0) == b'1'
    os.ftruncate(fd, 200)
    save(B, b'5' + bytes(99))
    if is_mapped:
        assert map_file(A)[1][0] == ord('5')
    os.pread(fd, 1, 50)
    try:
        os.pwrite(fd, b'2', 0)
        os.close(fd)
    except OSError as e:
        assert e.errno == errno.ESTALE
    assert load(B)[:1] == b'5'


def grown_beside_mapping() -> None:
    """F4: also if the newer version is read through another descriptor's mapping"""
    grown_after_read(is_mapped=True)


def grown_under_lock() -> None:
    """L8: the next holder sees a growth, also if its writer had read an older version"""
    save(A, b'1')
    fd = os.open(A, os.O_RDWR)
    assert os.pread(fd, 1, 0) == b'1'
    save(B, b'2')
    held = lock(A + '.lock')
    os.ftruncate(fd, 200)
    assert os.pread(fd, 1, 0) == b'2'
    fcntl.flock(held, fcntl.LOCK_UN)
    lock(B + '.lock')
    assert load(B) == b'2' + bytes(199)


def inherited() -> None:
    """L8: nor do children that have inherited their mappings"""
    save(A, bytes(PAGE))
    maps = [map_file(path)[1] for path in PATHS]
    finish(*[start(partial(count, path, memory)) for path, memory in zip(PATHS, maps)])
    lock(B + '.lock')
    assert load(B)[0] == 30


def reloaded() -> None:
    """L8: a child's write to an inherited mapping is committed if govfsd reloads under its lock"""
    save(A, b'old')
    memory = map_file(A)[1]

    def write() -> None:
        fd = lock(A + '.lock')
        memory[:] = b'new'
        subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', TOP, 'restart', '1'],
                       check=True, stdout=subprocess.DEVNULL)
        fcntl.flock(fd, fcntl.LOCK_UN)
        assert load(B) == b'new'
    finish(start(write))


def daemonized() -> None:
    """L8: so is the write of a daemon whose parent mapped the file and has exited"""
    save(A, b'old')
    (go, going), (result, report) = os.pipe(), os.pipe()

    def write(memory: mmap.mmap) -> None:
        os.read(go, 1)
        fd = lock(A + '.lock')
        memory[:] = b'new'
        fcntl.flock(fd, fcntl.LOCK_UN)
        os.write(report, load(B))
    finish(start(lambda: start(partial(write, map_file(A)[1]))))
    os.close(report)
    os.write(going, b'.')
    assert os.read(result, 3) == b'new'


def created() -> None:
    """L8: so is a write to a file that the holder has created and mapped before it took the lock"""
    fd = os.open(A, os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, 3)
    memory, held = mmap.mmap(fd, 0), lock(A + '.lock')
    memory[:] = b'new'
    fcntl.flock(held, fcntl.LOCK_UN)
    assert load(B) == b'new'


def cached() -> None:
    """L8: a write to a page that another program has read into the cache is committed too"""
    save(A, b'old')
    reader = mmap.mmap(os.open(A, os.O_RDONLY), 0, prot=mmap.PROT_READ)

    def write() -> None:
        memory, fd = map_file(A)[1], lock(A + '.lock')
        assert reader[:] == b'old'
        memory[:] = b'new'
        fcntl.flock(fd, fcntl.LOCK_UN)
        assert load(B) == b'new'
    finish(start(write))


def reader() -> None:
    """a reader does not undo what a mapping has written"""
    save(A, b'..')
    memory = map_file(A)[1]
    memory[0:1] = b'a'
    finish(start(lambda: mmap.mmap(os.open(A, os.O_RDONLY), 0, access=mmap.ACCESS_COPY)[:]))
    memory[1:2] = b'b'
    memory.flush()
    assert load(B) == b'ab'


def grown() -> None:
    """a stat by another program, or a remote change of the times, cuts no mapping"""
    save(A, b'old')
    fd = os.open(A, os.O_RDWR)
    os.ftruncate(fd, 4 * PAGE)
    memory = mmap.mmap(fd, 0)
    memory[:] = b'a' * 4 * PAGE
    finish(start(lambda: os.stat(A)))
    os.utime(B)
    sync()
    memory.flush()
    assert load(B) == b'a' * 4 * PAGE


def closed() -> None:
    """F2: a close commits its pages, although the kernel sends them through another's handle"""
    save(A, b'old')
    fd, memory = map_file(A)
    other = subprocess.Popen([sys.executable, '-c', 'import mmap, sys; f = open(sys.argv[1], "r+");'
                              'm = mmap.mmap(f.fileno(), 0); print(flush=True); input()', A],
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert other.stdout is not None and other.stdout.readline()
    memory[:] = b'new'
    memory.close()
    os.close(fd)
    other.kill()
    other.wait()
    assert load(B) == b'new'


def conflict() -> None:
    """F4: a mapping that has read an old version does not let its descriptor replace a newer one"""
    save(A, b'a' * 2 * PAGE)
    fd, memory = map_file(A)
    assert memory[0:1] == b'a'
    save(B, b'b' * 2 * PAGE)
    assert memory[PAGE:PAGE + 1] == b'b'
    os.pwrite(fd, b'A', 0)
    try:
        os.fsync(fd)
    except OSError as e:
        assert e.errno == errno.ESTALE
    assert load(C) == b'b' * 2 * PAGE


def rewrite() -> None:
    """F1: an unlock of another file publishes no half of a mapped rewrite"""
    save(A, b'old')
    fd = os.open(A, os.O_RDWR | os.O_TRUNC)
    os.ftruncate(fd, 8)
    memory = mmap.mmap(fd, 0)
    memory[:4] = b'half'
    fcntl.flock(lock(A + '.lock'), fcntl.LOCK_UN)
    assert load(B) == b'old'


def leased() -> None:
    """L8: the lock stays while the pages cannot be fetched"""
    save(A, b'old')
    fd, memory = map_file(A)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    held = lock(A + '.lock')
    memory[:] = b'new'
    fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK)  # fails govfsd's open
    os.close(held)
    signal.sigwait([signal.SIGIO])
    successor = subprocess.Popen(['flock', B + '.lock', 'cat', B], stdout=subprocess.PIPE)
    assert not select.select([successor.stdout], [], [], 0.5)[0]
    fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    assert successor.communicate()[0] == b'new'


def outage() -> None:
    save(A, b'old')
    memory, fd = map_file(A)[1], lock(A + '.lock')
    memory[:] = b'new'
    for direction in 'in', 'out':
        fault(f'net_drop_{direction}', -1)
    while not Path(f'{TOP}/1/gov/.gov/health').read_bytes().startswith(b'readonly'):
        time.sleep(0.1)
    with suppress(OSError):
        fcntl.flock(fd, fcntl.LOCK_UN)
    for direction in 'in', 'out':
        fault(f'net_drop_{direction}', 0)
    assert subprocess.check_output(['flock', B + '.lock', 'cat', B]) == b'new'


CASES = [counter, sized, first_use, grown_after_read, grown_beside_mapping, grown_under_lock,
         inherited, reloaded, daemonized, created, cached, reader, grown, closed, conflict, rewrite,
         leased]
if NAME:
    save(A + '.lock', b'')
    globals()[NAME]()
else:
    for case in CASES:
        print(case.__name__, case.__doc__)
