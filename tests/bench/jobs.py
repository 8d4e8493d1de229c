#!/usr/bin/env python3
"""jobs.py: somebody's big job, and how long another client's small write waits.

    tests/bench/jobs.py [-d DIR] [JOB...]

JOBS, below, has their names; without any, each is done once.  While a job is done, one
client on each of three hosts writes a small file of its own, again and again (govbench
beside).  Their longest wait is what counts.  What this machine adds to it is shown by
`nothing`, by the longest durable write of 4 KiB to the bare disk meanwhile (`disk`), and
by the share of the processors' time that a virtual one's host has given to others (`stolen`).

DIR is a cluster that is up and stays so (examples/cluster DIR up 3): what a job had to
prepare there is ready the next time.  Without it there is a new one in BENCH_DIR.
GOV_BUILD is where the programs are; make bench builds govbench, too.
"""
import argparse, contextlib, fcntl, functools, json, math, os, resource, shutil, signal, socket
import subprocess, tempfile, threading, time
from collections.abc import Callable, Iterator

SRC = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(os.environ.get('GOV_BUILD', SRC + '/build'))
GOVBENCH = BUILD + '/tests/bench/govbench'
TARGET_MS = 50
PATIENCE = 60
HOSTS: list[str] = []


@contextlib.contextmanager
def beside(what: str, pause_ms: int, dirs: list[str]) -> Iterator[dict[str, float]]:
    """govbench's clients write meanwhile; what it says of them is there afterwards."""
    told: dict[str, float] = {}
    with subprocess.Popen([GOVBENCH, what, str(pause_ms), *dirs], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True) as clients:
        assert clients.stdin and clients.stdout
        if clients.stdout.readline() != 'ready\n':
            raise TimeoutError('nobody else can write')
        try:
            yield told
        finally:
            clients.stdin.close()
            told.update((name, float(value))
                for name, value in map(str.split, clients.stdout))


def ticks() -> tuple[int, int]:
    """Of all processors: stolen, and all."""
    with open('/proc/stat') as f:
        kinds = [int(n) for n in f.readline().split()[1:9]]
    return kinds[-1], sum(kinds)


@contextlib.contextmanager
def others() -> Iterator[None]:
    """They write while the job is done."""
    dirs = everywhere('config/others')
    for host in HOSTS:
        os.getxattr(host, 'gov.sync')
    time.sleep(0.5)
    disk = os.path.dirname(os.path.dirname(HOSTS[0]))
    with beside('disk-beside', 5, [disk]) as raw, beside('beside', 1, dirs) as puts:
        began, before = time.monotonic(), ticks()
        try:
            yield
        finally:
            took = time.monotonic() - began
    longest = puts.get('max', math.nan) / 1000
    stolen, passed = (now - was for now, was in zip(ticks(), before))
    print('%8.0f %8.0f %6.0f %% %8.1f %8.0f %8.1f  %s' % (longest,
        raw.get('max', math.nan) / 1000, 100 * stolen / max(passed, 1),
        puts.get('p50', math.nan) / 1000, puts.get('rate', 0), took,
        'yes' if longest < TARGET_MS else 'NO'), end='')
    if 'errors' in puts:
        print(', %d failed' % puts['errors'], end='')


def until(there: Callable[[], bool], pause: float = 0.01) -> None:
    end = time.monotonic() + PATIENCE
    while not there():
        if time.monotonic() > end:
            raise TimeoutError('not done within %d s' % PATIENCE)
        time.sleep(pause)


def everywhere(name: str, life: bytes = b'') -> list[str]:
    """A directory, as each host shows it."""
    dirs = ['%s/%s' % (host, name) for host in HOSTS]
    os.makedirs(dirs[0], exist_ok=True)
    if life:
        os.setxattr(dirs[0], 'gov.lifetime', life)
    until(lambda: all(map(os.path.isdir, dirs)))
    return dirs


def each(n: int, call: Callable[[int], object], workers: int = 32) -> None:
    """CALL with all numbers below N, by so many threads."""
    def work(first: int) -> None:
        for i in range(first, n, workers):
            call(i)
    threads = [threading.Thread(target=work, args=(i,), daemon=True)
        for i in range(workers)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def put(path: str, text: bytes = b'x' * 256) -> None:
    with open(path, 'wb', buffering=0) as f:
        f.write(text)


def until_empty(dirs: list[str]) -> None:
    """Seldom looked at: to list thousands of names is a big job of its own."""
    until(lambda: not any(map(os.listdir, dirs)), 0.25)


def nothing() -> None:
    with others():
        time.sleep(3)


def end() -> None:
    dirs = everywhere('status/ended', b'open')
    ready, begun = os.pipe()
    ours, leash = os.pipe()
    program = os.fork()
    if program == 0:
        os.close(leash)
        each(10000, lambda i: os.open('%s/f%d' % (dirs[0], i), os.O_CREAT | os.O_WRONLY))
        os.write(begun, b'x')
        os.read(ours, 1)
        os._exit(0)
    os.close(begun)
    if not os.read(ready, 1):
        raise ChildProcessError('the program has ended too early')
    with others():
        os.kill(program, signal.SIGKILL)
        os.waitpid(program, 0)
        until_empty(dirs)
    for fd in (ready, ours, leash):
        os.close(fd)


def expire() -> None:
    dirs = everywhere('status/expired', b'ttl=10s')
    each(10000, lambda i: put('%s/f%d' % (dirs[0], i)))
    each(10000, lambda i: os.utime('%s/f%d' % (dirs[0], i)))
    time.sleep(6)
    with others():
        until_empty(dirs)


def descriptors() -> None:
    path = everywhere('config/descriptors')[0]
    pairs = [socket.socketpair() for i in range(1500)]
    with others():
        over = time.monotonic() + 3

        def write(i: int) -> None:
            while time.monotonic() < over:
                put('%s/f%d' % (path, i))

        each(48, write, 48)
    for a, b in pairs:
        a.close()
        b.close()


def listing() -> None:
    path = everywhere('config/listed')[0]
    if not os.path.exists(path + '/f.99999'):
        subprocess.run([GOVBENCH, 'fill', '100000', path], stdout=subprocess.DEVNULL,
            check=True)
    with others():
        for i in range(5):
            put(path + '/new')  # else the kernel has kept the last one
            os.unlink(path + '/new')
            if len(os.listdir(path)) != 100000:
                raise FileNotFoundError('not all names are listed')


def create() -> None:
    dirs = everywhere('config/created/%d' % time.time())
    with others():
        each(3000, lambda i: put('%s/f%d' % (dirs[i % 3], i)), 3)


def stream(writers: int = 3) -> None:
    dirs = everywhere('config/stream')
    # Each is another than the file has: equal bytes make no revision.
    texts = [os.urandom(1 << 19).hex().encode() for i in range(2)]
    with others():
        each(90, lambda i: put('%s/f%d' % (dirs[i % 3], i % 9), texts[i // 9 % 2]), writers)


def waiters() -> None:
    dirs = everywhere('locks/waited')
    put(dirs[0] + '/lock')
    until(lambda: all(os.path.exists(path + '/lock') for path in dirs))

    def wait(i: int) -> None:
        fd = os.open(dirs[i % 3] + '/lock', os.O_RDWR)
        fcntl.flock(fd, fcntl.LOCK_EX)
        os.close(fd)

    with others():
        each(1000, wait, 1000)


def fill_past() -> None:
    """A directory of 10,000 names, and a file of 300 versions."""
    path = everywhere('config/past')[0]
    if not os.path.exists(path + '/names/f.9999'):
        os.makedirs(path + '/names', exist_ok=True)
        subprocess.run([GOVBENCH, 'fill', '10000', path + '/names'],
            stdout=subprocess.DEVNULL, check=True)
    if not os.path.exists(path + '/file'):
        each(300, lambda i: put(path + '/file', b'%d' % i), 1)


def asks(**request: object) -> Callable[[int], object]:
    """One request to the control socket; of a stream all that comes."""
    line = json.dumps(request).encode() + b'\n'

    def ask(i: int) -> None:
        with socket.socket(socket.AF_UNIX) as s:
            s.connect('../state/control')
            s.sendall(line)
            while (more := s.recv(1 << 20)) and (not more.endswith(b'\n') or 'ends' in request):
                pass
    return ask


def lock(i: int) -> None:
    with open('config/past/users/%d' % os.getpid(), 'w') as f:
        fcntl.flock(f, fcntl.LOCK_EX)


def old_names(i: int) -> None:
    rev = int(os.readlink('.gov/at/now').split('/')[-1])
    os.listdir('.gov/rev/%d/config/past/names' % (rev - i * 32 - os.getpid() % 32))


# What any user may ask for.
ASKED: dict[str, Callable[[int], object]] = {
    'log': asks(request='log', path='', limit=100, names=8),
    'compare': asks(request='compare', to=0, node='%016x' % 1, **{'from': 0}),
    'why': asks(request='why', path='.gov/of/config/past/file/1'),
    'feed': asks(request='feed', since='1m', ends=True),
    'status': asks(request='status'),
    'hosts': asks(request='hosts'),
    'versions': lambda i: os.listdir('.gov/of/config/past/file'),
    'past': old_names,
    'names': lambda i: os.listdir('config/past/names'),
    'texts': lambda i: [open('.gov/' + name).read() for name in ('health', 'metrics')],
    'sync': lambda i: os.getxattr('.', 'gov.sync'),
    'locks': lock,
}


def ordinary(call: Callable[[int], object], n: int = 32) -> None:
    """So many programs of a user who isn't root, all on one host."""
    fill_past()
    os.makedirs(HOSTS[0] + '/config/past/users', exist_ok=True)
    os.chmod(HOSTS[0] + '/config/past/users', 0o1777)
    with others():
        over = time.monotonic() + 3
        for _ in range(n):
            if os.fork() == 0:
                os.chdir(HOSTS[0])
                os.nice(19)  # it is the daemon that others wait for, not a processor
                os.setgroups([])
                os.setgid(65534)
                os.setuid(65534)
                done = 0
                with contextlib.suppress(OSError):
                    while time.monotonic() < over:
                        call(done)
                        done += 1
                os._exit(done == 0)
        failed = sum(os.wait()[1] != 0 for _ in range(n))
    if failed:
        print(', %d of them had no answer' % failed, end='')


JOBS: dict[str, tuple[Callable[[], None], str]] = {
    'nothing': (nothing, 'nothing'),
    'end': (end, "10,000 `open` files end with their program"),
    'expire': (expire, '10,000 heartbeats expire at once'),
    'descriptors': (descriptors, '48 threads write, 3,000 descriptors open'),
    'listing': (listing, 'a directory of 100,000 names is listed'),
    'create': (create, 'three hosts create files in one directory'),
    'stream': (stream, '1 MiB files stream by, on three hosts'),
    'streams': (functools.partial(stream, 9), 'the same by nine writers'),
    'waiters': (waiters, '1,000 waiters come to one lock'),
    **{'ask-' + name: (functools.partial(ordinary, call), '32 programs of a user ask: ' + name)
        for name, call in ASKED.items()},
}


@contextlib.contextmanager
def cluster() -> Iterator[str]:
    """One of its own, for a while."""
    path = tempfile.mkdtemp(prefix='govjobs.', dir=os.environ.get('BENCH_DIR', '/var/tmp'))
    command = [SRC + '/examples/cluster', path]
    # What starts a daemon must not hand it our standard output: who reads it would wait.
    try:
        subprocess.run([*command, 'up', '3'], stdout=subprocess.DEVNULL, check=True)
        yield path
    finally:
        subprocess.run([*command, 'down'], check=False)
        shutil.rmtree(path)


def main() -> None:
    options = argparse.ArgumentParser(usage='jobs.py [-d DIR] [JOB...]',
        epilog='JOB: ' + ' '.join(JOBS))
    options.add_argument('-d', metavar='DIR')
    options.add_argument('jobs', metavar='JOB', nargs='*', default=list(JOBS))
    args = options.parse_args()
    if not set(args.jobs) <= set(JOBS):
        options.error('JOB is one of: ' + ' '.join(JOBS))
    resource.setrlimit(resource.RLIMIT_NOFILE, (20000, 20000))
    with contextlib.nullcontext(args.d) if args.d else cluster() as path:
        HOSTS.extend('%s/%d/gov' % (path, i) for i in (1, 2, 3))
        print("%-42s%8s %8s %8s %8s %8s %8s  < %d ms" % ("somebody's big job", 'longest',
            'disk', 'stolen', 'p50, ms', 'puts/s', 'job, s', TARGET_MS))
        for name in args.jobs:
            job, text = JOBS[name]
            print('%-42s' % text, end='', flush=True)
            try:
                job()
            except (OSError, subprocess.SubprocessError) as e:
                print('  failed: %s' % e, end='')
            print(flush=True)


main()
