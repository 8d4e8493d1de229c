"""What long.t has programs do: HOST1 HOST2 HOST3 TMP [ROW N]...

Each row is done twice, n times each.  What the hosts have in use after the second time
they had after the first: memory, disk, threads, descriptors; and it takes no longer.
How long is judged by the processors' time, which a busy machine doesn't stretch.
"""
import ctypes, os, select, signal, struct, subprocess, sys, time, traceback

MIB = 1 << 20
IN_CLOSE_WRITE = 8
WORKERS = 32  # programs at a time, whose changes travel together
HOSTS = sys.argv[1:4]
TMP = sys.argv[4]
A, B = HOSTS[0], HOSTS[1]
CLUSTER = [os.environ['GOV_SRC'] + '/examples/cluster', TMP + '/c']


def ok(good, text, why=''):
    print('%d\t%s' % (not good, text))
    if not good:
        print('#\t%s' % (why,))


# ---- what hosts use ----

def of(mount, name):
    return os.path.join(os.path.dirname(mount), name)


def proc(mount, name):
    with open(of(mount, 'pid')) as f:
        return '/proc/%s/%s' % (f.read().strip(), name)


def cpu_us(mount):
    with open(proc(mount, 'stat')) as f:
        ticks = sum(map(int, f.read().rsplit(')', 1)[1].split()[11:13]))
    return ticks * 1e6 / os.sysconf('SC_CLK_TCK')


def memory(mount):
    """Its own: pages of the store's file are the kernel's to take back."""
    with open(proc(mount, 'status')) as f:
        return int(next(x for x in f if x.startswith('RssAnon')).split()[1]) >> 10


def disk(mount):
    """MiB; what a log has ended while we look isn't there any more."""
    got = subprocess.run(['du', '-sm', of(mount, 'state')], stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL)
    return int(got.stdout.split()[0])


USES = {
    'MiB': memory,
    'disk': disk,
    'threads': lambda mount: len(os.listdir(proc(mount, 'task'))),
    'fds': lambda mount: len(os.listdir(proc(mount, 'fd'))),
}
# How much more it may be: a part, and beside that what comes and goes by itself: the
# allocator's holes; a segment of the log; pool threads; who called last (caller.c).
MORE = {'cpu us': (1.0, 50), 'its cpu': (1.0, 200), 'cpu': (1.0, 200),
    'MiB': (0.25, 4), 'disk': (0.25, 16), 'threads': (0, 4), 'fds': (0, 128)}


def used():
    """At rest: all is shown and in a checkpoint, and the log goes back to the one
    before."""
    for i in range(2):
        put(A + '/config/written', content(i))
        for mount in HOSTS:
            os.getxattr(mount, 'gov.sync')
            subprocess.run([os.environ['GOV'], 'checkpoint', '--state',
                of(mount, 'state')], check=True, stdout=subprocess.DEVNULL)
    return {name: max(map(use, HOSTS)) for name, use in USES.items()}


def cost(n, work):
    """us of each time, of the clock and of the daemons' processors"""
    began, cpu = time.monotonic(), sum(map(cpu_us, HOSTS))
    work(n)
    return {'us': (time.monotonic() - began) * 1e6 / n,
        'cpu us': (sum(map(cpu_us, HOSTS)) - cpu) / n}


# ---- programs ----

class Programs:
    """n processes that do work(i) for their part of range(total); those who have
    something to hold wait until all are let go."""

    def __init__(self, total, work, n=WORKERS, hold=False):
        ready, done = os.pipe()
        held, self.let = os.pipe()
        self.pids = []
        for w in range(n):
            pid = os.fork()
            if pid != 0:
                self.pids.append(pid)
                continue
            status = 1
            try:
                os.close(self.let)
                for i in range(w, total, n):
                    work(i)
                os.write(done, b'.')
                if hold:
                    os.read(held, 1)
                status = 0
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(status)
        os.close(done)
        os.close(held)
        n_ready = 0
        while n_ready < n:
            got = os.read(ready, n)
            assert got, 'a program has failed'
            n_ready += len(got)
        os.close(ready)
        if not hold:
            self.end()

    def end(self):
        os.close(self.let)
        for pid in self.pids:
            assert os.waitpid(pid, 0)[1] == 0


def put(path, text):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    os.write(fd, text)
    os.close(fd)


def content(i):
    return b'%-255d\n' % i


# ---- rows ----

def write(n):
    """one file, written again and again"""
    Programs(n, lambda i: put(A + '/config/written', content(i)))


def replace(n):
    """one file for each program, replaced by rename"""
    def one(i):
        path = '%s/config/%d' % (A, i % WORKERS)
        if i < WORKERS:
            os.makedirs(path, exist_ok=True)
        put(path + '/new', content(i))
        os.rename(path + '/new', path + '/file')
    Programs(n, one)


def files(n):
    """made, a thousand in each directory, read on another host, and removed"""
    top = A + '/config/files'
    subprocess.run(['rm', '-rf', A + '/config/some'], check=True)  # a tree's quota
    os.mkdir(top)
    dirs = (n + 999) // 1000

    def path(i):
        return '%s/%d/%d' % (top, i % dirs, i)
    for d in range(dirs):
        os.mkdir('%s/%d' % (top, d))
    Programs(n, lambda i: put(path(i), content(i)))
    os.getxattr(B, 'gov.sync')
    assert sum(len(names) for _, _, names in os.walk(B + '/config/files')) == n
    print('#\t%d files: %s' % (n, used()))
    Programs(n, lambda i: os.unlink(path(i)))
    subprocess.run(['rm', '-r', top], check=True)


def names(n):
    """in one directory: made, listed, removed"""
    top = A + '/config/names'
    os.mkdir(top)
    Programs(n, lambda i: put('%s/%d' % (top, i), content(i)))
    began = time.monotonic()
    assert len(os.listdir(top)) == n
    print('#\t%d names: ls %.0f ms' % (n, (time.monotonic() - began) * 1e3))
    subprocess.run(['rm', '-r', top], check=True)


def some_files(n):
    top = A + '/config/some'
    os.makedirs(top, exist_ok=True)
    Programs(n, lambda i: put('%s/%d' % (top, i), content(i)))
    os.getxattr(B, 'gov.sync')
    return B + '/config/some'


def beside(what, begin, end):
    """What a write costs beside that; it is no more than without."""
    alone = cost(500, write)
    held = begin()
    both = cost(500, write)
    ok(both['cpu us'] <= 2 * alone['cpu us'] + 50, 'a write costs the same beside ' +
        what, (alone, both))
    end(held)


def handles(n):
    """held open by programs, of a thousand files, beside writes"""
    top = some_files(1000)
    beside('%d open handles' % n, lambda: Programs(n, lambda i:
        os.open('%s/%d' % (top, i % 1000), os.O_RDONLY), n=(n + 999) // 1000,
        hold=True), Programs.end)


def watches(n):
    """inotify's, of a file each, beside writes; who watches hears of each change"""
    top = some_files(n)
    libc = ctypes.CDLL(None, use_errno=True)
    heard = libc.inotify_init1(os.O_NONBLOCK)

    def watch_all():
        for i in range(n):
            got = libc.inotify_add_watch(heard, os.fsencode('%s/%d' % (top, i)),
                IN_CLOSE_WRITE)
            assert got > 0, os.strerror(ctypes.get_errno())
    beside('%d watches' % n, watch_all, lambda _: None)
    changed = range(0, n, (n + 999) // 1000)
    for i in changed:
        put('%s/config/some/%d' % (A, i), b'%f' % time.time())
    woken, end = set(), time.monotonic() + 60
    while len(woken) < len(changed) and time.monotonic() < end:
        if select.select([heard], [], [], 1)[0]:
            events = os.read(heard, 1 << 16)
            woken.update(wd for wd, *_ in struct.iter_unpack('iIII', events))
    is_all = len(woken) == len(changed)
    ok(is_all, 'W1: each of them wakes who watches', (len(woken), len(changed)))
    os.close(heard)


def beats(n):
    """1,000 services touch their files, and say something new each hundredth time;
    then they end, and their files go"""
    top = A + '/status/services'
    os.makedirs(top, exist_ok=True)
    subprocess.run([os.environ['GOV'], 'ttl', top, '5s'], check=True,
        stdout=subprocess.DEVNULL)

    def beat(i):
        path = '%s/%d' % (top, i % 1000)
        try:
            if i // 1000 % 100 != 0:
                return os.utime(path)
        except FileNotFoundError:  # on a machine that stood still for so long
            pass
        put(path, content(i))
    Programs(n, beat)
    end = time.monotonic() + 60
    while os.listdir(top) and time.monotonic() < end:
        time.sleep(0.1)
    ok(not os.listdir(top), 'T2: the files of who is silent go', os.listdir(top)[:5])


ROWS = {f.__name__: f for f in (write, replace, files, names, handles, watches, beats)}


# ---- a cluster that has taken many writes ----

def cluster(*words):
    subprocess.run([*CLUSTER, *words], check=True, stdout=subprocess.DEVNULL)


def says(text):
    """how often host 3 has"""
    with open(of(HOSTS[2], 'log')) as f:
        return f.read().count(text)


def stop():
    os.kill(int(proc(HOSTS[2], '').split('/')[2]), signal.SIGTERM)
    while os.path.exists(proc(HOSTS[2], '')):
        time.sleep(0.01)


def start():
    began = time.monotonic()
    cluster('start', '3')
    cluster('ready')
    return began


def hosts(n):
    """after n writes: what a start costs, and the joining of an empty host"""
    write(n)
    stop()
    began = start()
    run = {'start ms': (time.monotonic() - began) * 1e3, 'its cpu':
        cpu_us(HOSTS[2]) / 1e3}
    stop()
    state, votes = of(HOSTS[2], 'state'), says('and can vote')
    for name in os.listdir(state):
        if name not in ('identity', 'key'):
            subprocess.run(['rm', '-r', os.path.join(state, name)], check=True)
    began = start()
    while says('and can vote') == votes:
        time.sleep(0.01)
    run.update({'join ms': (time.monotonic() - began) * 1e3, 'cpu':
        cpu_us(HOSTS[2]) / 1e3})
    run.update(used())
    return run


# ---- the table ----

COLUMNS = ['us', 'cpu us'] + list(USES)


def line(name, n, cells):
    print('#\t%-9s%9s' % (name, n) + ''.join('%9s' % c for c in cells))


def like(name, before, after):
    """The second time is as the first."""
    grown = {c: (before[c], after[c]) for c, (part, more) in MORE.items()
        if c in before and after[c] > before[c] * (1 + part) + more}
    ok(not grown, name + ': nothing grows', grown)


def row(name, n):
    runs = []
    for _ in range(2):
        runs.append(cost(n, ROWS[name]))
        runs[-1].update(used())
        line(name, n, ['%.0f' % runs[-1][c] for c in COLUMNS])
    like(name, *runs)


def row_hosts(n):
    runs = []
    for times in (1000, n):
        runs.append(hosts(times))
        if times == 1000:
            line('', 'writes', runs[0])
        line('hosts', times, ['%.0f' % x for x in runs[-1].values()])
    like('hosts', *runs)


def warm():
    """The newest part of the log is in memory, and what was just replaced."""
    for _ in range(32):
        put(A + '/config/written', os.urandom(MIB))
    put(A + '/config/written', b'')


warm()
line('', 'times', COLUMNS)
for name, n in zip(sys.argv[5::2], map(int, sys.argv[6::2])):
    row_hosts(n) if name == 'hosts' else row(name, n)
print('done')
