"""Registers that hosts publish and read while daemons are killed and paused.

    registers.py KIND SECONDS DIR MOUNT...

Processes publish increasing numbers, in the ways in which people replace a file;
others read them on every host, and others watch.  Meanwhile the daemons of the
cluster in DIR are killed, paused and cut off, one at a time.  A call may fail then,
but what it tells is true: no register is absent, empty or cut, or older than what
was known when the read began.  KIND is that of the mounts: on strict ones that is
what any host has written or read (O4), on default ones what was written or read on
the same host (O3).  And events lead from one listing to the next: none says that a
register was gone (W3).

WAYS and TROUBLE in the environment name some of each, all if there are none; QUEUE
is how many changes a host queues for its replay.
"""
import ctypes, errno, mmap, os, random, signal, struct, subprocess, sys, tempfile
import time

KIND, SECONDS, DIR = sys.argv[1], float(sys.argv[2]), sys.argv[3]
MOUNTS = sys.argv[4:]
HOSTS = range(len(MOUNTS))
CLUSTER = [os.environ['GOV_SRC'] + '/examples/cluster', DIR]
GOV = os.environ['GOV']
# What a host may say that is dead, stopped, or without a majority.
ANSWERS = {errno.EIO, errno.ENOTCONN, errno.ECONNABORTED, errno.ETIMEDOUT,
    errno.EROFS}
KEPT = 20  # old versions, for whom a link has led there
QUEUE = int(os.environ.get('QUEUE', 20))
RENAME_EXCHANGE = 2
CREATE, DELETE, MOVED_FROM, MOVED_TO, OVERFLOW = 0x100, 0x200, 0x40, 0x80, 0x4000

libc = ctypes.CDLL(None, use_errno=True)


def exchange(a, b):
    if libc.renameat2(-100, a.encode(), -100, b.encode(), RENAME_EXCHANGE) != 0:
        raise OSError(ctypes.get_errno(), 'renameat2', a)


def say(line):
    """In one piece: many processes write there."""
    os.write(1, (line + '\n').encode())


def put(path, version):
    with open(path, 'w') as f:
        f.write('%d\n' % version)


def content(path):
    with open(path) as f:
        text = f.read()
    if not text.endswith('\n'):
        raise ValueError('empty' if text == '' else 'cut: %r' % text)
    return int(text)


# ---- ways to publish ----

class Rename:
    exact = True     # on strict mounts: the name is opened
    watched = True   # by events that never say that the register is gone
    together = False  # by all hosts, and in no order

    def publish(self, at, version):
        fd, name = tempfile.mkstemp(dir=at)
        with open(fd, 'w') as f:
            f.write('%d\n' % version)
        os.rename(name, at + '/register')

    def read(self, at):
        return content(at + '/register')


class Shared(Rename):
    together = True


class Listed(Rename):
    def read(self, at):
        if 'register' not in os.listdir(at):
            raise ValueError('not listed')


class Exchange(Rename):
    watched = False

    def publish(self, at, version):
        name = '%s/new.%d' % (at, version)
        put(name, version)
        if version == 1:
            return os.rename(name, at + '/register')
        exchange(name, at + '/register')
        os.unlink(name)


class Link(Rename):
    """ln -sfn"""
    exact = False  # the kernel keeps what links say

    def publish(self, at, version):
        name = '%s/new.%d' % (at, version)
        os.symlink(str(version), name)
        os.rename(name, at + '/register')

    def read(self, at):
        return int(os.readlink(at + '/register'))


class Overtaken(OSError):
    """The file wasn't found, and the register is another than before the walk."""


class Release(Rename):
    """register -> rel.7/"""

    def __init__(self):
        self.refused = set()  # directories that may have been left without their file

    def make(self, directory, version):
        self.refused.add(directory)
        os.mkdir(directory)
        put(directory + '/file', version)
        self.refused.remove(directory)

    def remove(self, directory):
        if not os.path.isdir(directory):
            return
        if directory not in self.refused or os.listdir(directory):
            os.unlink(directory + '/file')
        os.rmdir(directory)

    def publish(self, at, version):
        rel, link = ('%s/%s.%d' % (at, x, version) for x in ('rel', 'link'))
        self.make(rel, version)
        os.symlink('rel.%d' % version, link)
        os.rename(link, at + '/register')
        self.remove('%s/rel.%d' % (at, version - KEPT))

    def read(self, at):
        before = os.lstat(at + '/register').st_ino
        try:
            return content(at + '/register/file')
        except FileNotFoundError as e:
            if os.lstat(at + '/register').st_ino != before:
                raise Overtaken(*e.args) from e
            raise


class Tree(Release):
    """A directory that changes places with a new one."""
    watched = False

    def publish(self, at, version):
        new = '%s/new.%d' % (at, version)
        self.make(new, version)
        if version == 1:
            return os.rename(new, at + '/register')
        exchange(new, at + '/register')
        self.remove('%s/new.%d' % (at, version - KEPT))


WAYS = [way() for way in (Rename, Shared, Listed, Exchange, Link, Release, Tree)
    if way.__name__ in os.environ.get('WAYS', way.__name__).split()]


# ---- what all processes share ----

class Cells:
    def __init__(self, n):
        self.map = mmap.mmap(-1, 8 * n)

    def __getitem__(self, i):
        return struct.unpack_from('Q', self.map, 8 * i)[0]

    def __setitem__(self, i, value):
        struct.pack_into('Q', self.map, 8 * i, value)


OVER = ANY = len(MOUNTS)  # in the place of a host
known = [Cells(len(MOUNTS) + 1) for _ in WAYS]  # the newest version
life = Cells(len(MOUNTS) + 1)  # odd: the host is being started
began = time.monotonic()


class Tally:
    """What one process has done, told when it ends."""

    def __init__(self, what):
        self.what, self.n, self.refused, self.faults = what, 0, 0, []

    def fault(self, host, text):
        self.faults.append('%.3f host %d, %s: %s' % (time.monotonic() - began, host + 1,
            self.what, text))

    def tell(self):
        """Faults last: of a long run's output only the lines before a failure are shown."""
        say('\n'.join(['%s: %d, %d wrong, %d refused' % (self.what, self.n, len(self.faults),
            self.refused)] + self.faults[:5]))
        return len(self.faults) + (self.n == 0)


def note(way, host, version):
    for i in (host, ANY):
        while known[way][i] < version:
            known[way][i] = version


def directory(way, host):
    return '%s/config/%s' % (MOUNTS[host], type(WAYS[way]).__name__)


def writer(way, host):
    tally = Tally('%s written' % type(WAYS[way]).__name__)
    version = 1
    while not life[OVER]:
        version += 1
        alive = life[host]
        try:
            WAYS[way].publish(directory(way, host), version)
            note(way, host, version)
            tally.n += 1
        except OSError as e:
            tally.refused += 1
            if e.errno not in ANSWERS and alive % 2 == 0 and life[host] == alive:
                tally.fault(host, e)
            time.sleep(0.02)
        time.sleep(random.random() / 300)
    return tally.tell()


def reader(way, host):
    tally = Tally('%s read' % type(WAYS[way]).__name__)
    least_of = ANY if KIND == 'strict' and WAYS[way].exact else host
    while not life[OVER]:
        alive, least, text = life[host], known[way][least_of], None
        try:
            version = WAYS[way].read(directory(way, host))
            if version is not None and not WAYS[way].together:
                if version < least:
                    text = '%d after %d' % (version, least)
                note(way, host, version)
        except OSError as e:
            if e.errno in ANSWERS:
                tally.refused += 1
                time.sleep(0.01)
                continue
            # Who stood still in his walk for KEPT versions is in one that is removed.
            if isinstance(e, Overtaken) and known[way][ANY] + 1 >= least + KEPT:
                continue
            text = '%s, between %d and %d' % (e, least, known[way][ANY])
        except ValueError as e:
            text = e
        tally.n += 1
        if text is not None and alive % 2 == 0 and life[host] == alive:
            tally.fault(host, text)
        time.sleep(random.random() / 1000)
    return tally.tell()


def events(fd):
    data, at = os.read(fd, 65536), 0
    while at < len(data):
        _, mask, _, size = struct.unpack_from('iIII', data, at)
        yield mask, data[at + 16:at + 16 + size].rstrip(b'\0').decode()
        at += 16 + size


def watcher(way, host):
    """There: what events have said of each name."""
    tally = Tally('%s events' % type(WAYS[way]).__name__)
    while not life[OVER]:
        alive, there = life[host], {}
        fd = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        if alive % 2 == 1 or libc.inotify_add_watch(fd, directory(way,
                host).encode(), CREATE | DELETE | MOVED_FROM | MOVED_TO) < 0:
            os.close(fd)
            time.sleep(0.05)
            continue
        while not life[OVER] and life[host] == alive:
            try:
                for mask, name in events(fd):
                    tally.n += 1
                    if mask & OVERFLOW:
                        there.clear()
                        continue
                    comes = mask & (CREATE | MOVED_TO) != 0
                    if name == 'register' and not comes:
                        tally.fault(host, 'the register is gone')
                    if mask & CREATE and there.get(name):
                        tally.fault(host, '%s is made twice' % name)
                    if not comes and there.get(name) is False:
                        tally.fault(host, '%s is gone twice' % name)
                    if name.startswith('.govfs'):
                        tally.fault(host, 'what is %s?' % name)
                    there[name] = comes
            except BlockingIOError:
                time.sleep(0.01)
        os.close(fd)
    return tally.tell()


# ---- trouble ----

def cluster(*args):
    return subprocess.run(CLUSTER + [str(x) for x in args], check=True,
        stdout=subprocess.PIPE).stdout


def set_fault(host, name, value):
    subprocess.run([GOV, 'debug', 'fault', '--state', '%s/%d/state' % (DIR,
        host + 1), '--', name, str(value)], check=True)


def kill(host):
    life[host] += 1
    cluster('kill', host + 1)
    time.sleep(random.random())
    cluster('start', host + 1)
    set_fault(host, 'replay_queue', QUEUE)
    life[host] += 1


def pause(host):
    pid = int(cluster('pid', host + 1))
    os.kill(pid, signal.SIGSTOP)
    time.sleep(random.choice((0.1, 0.5, 1, 3)))
    os.kill(pid, signal.SIGCONT)


def cut(host):
    for value, seconds in (-1, random.choice((0.5, 1, 3))), (0, 0):
        set_fault(host, 'net_drop_in', value)
        set_fault(host, 'net_drop_out', value)
        time.sleep(seconds)


random.seed(os.environ['GOV_SEED'])
TROUBLES = [t for t in (pause, kill, cut) if t.__name__ in os.environ.get(
    'TROUBLE', t.__name__).split()]


def child(run, *args):
    seed = random.random()
    pid = os.fork()
    if pid == 0:
        libc.prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG
        random.seed(seed)
        status = 1
        try:
            status = run(*args) != 0
        finally:
            os._exit(status)
    return pid


def main():
    for host in HOSTS:
        set_fault(host, 'replay_queue', QUEUE)
    for way in range(len(WAYS)):
        os.mkdir(directory(way, 0))
        WAYS[way].publish(directory(way, 0), 1)
    for mount in MOUNTS:
        os.getxattr(mount, 'gov.sync')
    children = []
    for way in range(len(WAYS)):
        for host in HOSTS:
            if WAYS[way].together or host == way % len(MOUNTS):
                children.append(child(writer, way, host))
            if WAYS[way].watched:
                children.append(child(watcher, way, host))
            children.append(child(reader, way, host))
    end, n = time.monotonic() + SECONDS, 0
    while time.monotonic() < end:
        trouble, host = TROUBLES[n % len(TROUBLES)], random.choice(HOSTS)
        say('%.3f host %d: %s' % (time.monotonic() - began, host + 1, trouble.__name__))
        trouble(host)
        time.sleep(random.choice((0.2, 1, 2)))
        n += 1
    life[OVER] = 1
    return sum(os.waitpid(pid, 0)[1] != 0 for pid in children) != 0


sys.exit(main())
