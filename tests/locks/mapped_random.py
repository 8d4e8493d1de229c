"""mapped_random.py SEED DIR LOCAL_DIR: one random history of a locked file, beside a local disk.

Two processes on each of three hosts keep the file open and take turns under a lock.  Each makes
every call on govfs and on a local twin of the file, and compares what it reads.  Meanwhile the
others look at the file without the lock, hosts reload, and processes are killed.  A holder that is
killed may lose its own writes (F2), but no others.
"""
import errno
import fcntl
import mmap
import multiprocessing
import os
import random
import subprocess
import sys
from multiprocessing.connection import Connection
from typing import Any

PAGE = mmap.PAGESIZE
MAX_SIZE, LEAST_SIZE = 5 * PAGE, 100
N_TURNS = 40
SEED, TOP, LOCAL = int(sys.argv[1]), sys.argv[2], sys.argv[3]
PATHS = [f'{TOP}/{host}/gov/config/random.{SEED}' for host in (1, 2, 3)]
TWIN = f'{LOCAL}/random.{SEED}'
WAY = ('flock', 'lockf', 'lock_file', 'closed_lock_file')[SEED % 4]
choice = random.Random(SEED)
history: list[object] = []


def can_map_shared(path: str) -> bool:
    """A failed mmap closes its copy of the descriptor, which would release a POSIX lock."""
    with open(path, 'rb') as f:
        try:
            mmap.mmap(f.fileno(), 0, mmap.MAP_SHARED, mmap.PROT_READ).close()
        except OSError as e:  # before Linux 6.6
            assert e.errno == errno.ENODEV
            return False
    return True


class File:
    def __init__(self, path: str) -> None:
        self.fd = os.open(path, os.O_RDWR)
        self.maps: list[mmap.mmap] = []  # closing one would close a descriptor, and unlock
        self.is_shared = can_map_shared(path + '.probe')

    def memory(self, end: int) -> mmap.mmap:
        if not self.is_shared:  # only a new private mapping shows the host's own writes
            self.maps.append(mmap.mmap(self.fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ))
        elif not self.maps or len(self.maps[-1]) < end:
            self.maps.append(mmap.mmap(self.fd, 0))
        return self.maps[-1]

    def call(self, name: str, at: int, data: bytes) -> object:
        end = at + len(data)
        if name == 'load':
            return self.memory(end)[at:end]
        if name == 'store' and self.memory(end) and self.is_shared:
            self.memory(end)[at:end] = data
        elif name in ('store', 'write'):
            assert os.pwrite(self.fd, data, at) == len(data)
        elif name == 'read':
            return os.pread(self.fd, len(data), at)
        elif name == 'size':
            return os.fstat(self.fd).st_size
        elif name == 'resize':
            os.ftruncate(self.fd, at)
        elif name == 'fsync':
            os.fsync(self.fd)
        elif name == 'msync':
            self.memory(1).flush()
        return None


def serve(path: str, pipe: Connection) -> None:
    file, twin, lock_fd = File(path), File(TWIN), -1
    take = fcntl.lockf if WAY == 'lockf' else fcntl.flock
    while True:
        name, at, data = pipe.recv()
        results: object = None
        if name == 'lock':
            if lock_fd < 0:
                lock_fd = os.open(path + '.lock', os.O_RDONLY) if '_file' in WAY else file.fd
            take(lock_fd, fcntl.LOCK_EX)
            if '_file' in WAY:  # F4 needs a read under that lock, and a mapping may send none
                os.pread(file.fd, 1, 0)
        elif name == 'unlock' and WAY == 'closed_lock_file':
            os.close(lock_fd)
            lock_fd = -1
        elif name == 'unlock':
            take(lock_fd, fcntl.LOCK_UN)
        elif name == 'peek':
            file.call('load', at, data)
        elif name == 'stat':
            os.stat(path)
        elif name == 'scan':
            with open(path, 'rb') as f:
                mmap.mmap(f.fileno(), LEAST_SIZE, mmap.MAP_PRIVATE, mmap.PROT_READ)[0]
        else:
            results = [f.call(name, at, data) for f in (file, twin)]
        pipe.send(results)


class Program:
    def __init__(self, number: int) -> None:
        self.number = number
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context('fork').Process(
            target=serve, args=(PATHS[number % 3], theirs), daemon=True)
        self.process.start()
        theirs.close()

    def begin(self, name: str, at: int = 0, data: bytes = b'.') -> None:
        history.append((self.number, name, at, len(data)))
        self.pipe.send((name, at, data))

    def call(self, name: str, at: int = 0, data: bytes = b'.') -> Any:
        self.begin(name, at, data)
        results = self.pipe.recv()
        assert results is None or results[0] == results[1], [repr(r)[:60] for r in results]
        return results

    def kill(self) -> 'Program':
        history.append((self.number, 'kill'))
        self.process.kill()
        self.process.join()
        return Program(self.number)


def load(path: str) -> bytes:
    with open(path, 'rb') as f:
        return f.read()


def sync() -> None:
    for path in PATHS:
        os.getxattr(os.path.dirname(path), 'gov.sync')


def reload(host: int) -> 'subprocess.Popen[bytes]':
    history.append(('reload', host))
    return subprocess.Popen([os.environ['GOV_SRC'] + '/examples/cluster', TOP, 'restart',
                             str(host + 1)], stdout=subprocess.DEVNULL)


def random_call(holder: Program) -> None:
    size = os.stat(TWIN).st_size
    name = choice.choice(['load', 'store'] * 4 + ['read', 'write', 'resize'] * 2 +
                         ['size', 'fsync', 'msync'])
    end = MAX_SIZE if name == 'write' else size
    at = choice.randrange(LEAST_SIZE, MAX_SIZE) if name == 'resize' else choice.randrange(end)
    length = choice.randint(1, max(1, min(choice.choice([8, 2 * PAGE]), end - at)))
    holder.call(name, at, choice.randbytes(length))


def accept_loss(programs: list[Program], states: list[bytes]) -> None:
    """After a holder's death, each byte is one that the file has had in that turn."""
    successor = choice.choice(programs)
    successor.call('lock')
    sync()
    content = load(PATHS[(successor.number + 1) % 3])
    assert len(content) in map(len, states), 'the file has a size that it never had'
    for at, byte in enumerate(content):
        assert any(s[at] == byte if at < len(s) else byte == 0 for s in states), 'a write is lost'
    with open(TWIN, 'r+b') as f:
        f.write(content)
        f.truncate()
    successor.call('unlock')


def take_turn(programs: list[Program]) -> None:
    holder = choice.choice(programs)
    others = [p for p in programs if p is not holder]
    holder.call('lock')
    states = [load(TWIN)]
    for _ in range(choice.randint(1, 6)):
        random_call(holder)
        states.append(load(TWIN))
        if choice.random() < 0.4:
            choice.choice(others).call(choice.choice(['peek', 'peek', 'stat', 'scan']))
        if choice.random() < 0.01:
            assert reload(holder.number % 3).wait() == 0
    end = choice.random()
    if end < 0.08:
        programs[holder.number] = holder.kill()
        accept_loss(programs, states)
        return
    reloading = reload(holder.number % 3) if end < 0.12 else None
    holder.call('unlock')
    assert reloading is None or reloading.wait() == 0
    if end > 0.9 and WAY != 'closed_lock_file':  # that close does not wait for the commit
        victim = choice.choice(programs)
        programs[victim.number] = victim.kill()


def main() -> None:
    content = choice.randbytes(2 * PAGE)
    for path, data in ((PATHS[0], content), (TWIN, content), (PATHS[0] + '.lock', b''),
                       (PATHS[0] + '.probe', b'.'), (TWIN + '.probe', b'.')):
        with open(path, 'wb') as f:
            f.write(data)
    sync()
    programs = [Program(number) for number in range(6)]
    try:
        for _ in range(N_TURNS):
            take_turn(programs)
        programs[0].call('lock')
        for program in programs:
            program.process.kill()
            program.process.join()
        sync()
        assert all(load(path) == load(TWIN) for path in PATHS), 'the final content differs'
    except BaseException:
        print(WAY, *history[-25:], sep='\n', file=sys.stderr)
        raise


main()
