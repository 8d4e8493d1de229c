"""What restart.t asks of a host whose govfsd is replaced under its programs.

govfs-consistency(7) O9.  Each of them does what it always does; none is told of
anything.
"""
import ctypes, errno, fcntl, mmap, os, select, struct, subprocess, sys, \
    threading, time
from mounts import sync

A, B, C, TMP = sys.argv[1:5]
RESTARTS = int(os.environ.get('RESTARTS', 50))
CLUSTER = [os.environ['GOV_SRC'] + '/examples/cluster',
    os.path.dirname(os.path.dirname(A))]
IN_CLOSE_WRITE, IN_CREATE, IN_DELETE, IN_MOVED_TO = 0x8, 0x100, 0x200, 0x80
EPOLL = select.epoll()
over = threading.Event()
lives = {}
libc = ctypes.CDLL(None, use_errno=True)


def ok(good, text, more=''):
    print('%d\t%s' % (0 if good else 1, text))
    if not good:
        print('-\t%s' % more)


def read(path):
    with open(path) as f:
        return f.read()


def write(path, text):
    with open(path, 'w') as f:
        f.write(text)


class Program(threading.Thread):
    """Runs until the restarts are over, or until then; what goes wrong is kept."""

    def __init__(self, work, until=None):
        super().__init__(daemon=True)
        self.work, self.wrong, self.n, self.longest = work, None, 0, 0
        self.until = until or over
        self.start()

    def run(self):
        try:
            while not self.until.is_set():
                began = time.monotonic()
                self.work(self.n)
                self.longest = max(self.longest, time.monotonic() - began)
                self.n += 1
        except (OSError, AssertionError) as e:
            self.wrong = '%d: %r' % (self.n, e)

    def end(self, text):
        self.join(30)
        ok(self.wrong is None and self.n > 0 and not self.is_alive(),
            '%s (%d times)' % (text, self.n),
            self.wrong or 'it hangs after %d' % self.n)


def publish(n):
    """As editors and deployments do."""
    path = A + '/config/published'
    write(path + '.new', '%d\n' % n)
    os.rename(path + '.new', path)
    assert read(path) == '%d\n' % n, read(path)


def put(n):
    path = A + '/config/put'
    write(path, '%d\n' % n)
    assert read(path) == '%d\n' % n, read(path)


def polls(n):
    """As programs in Go do with each file that they open: one epoll for all."""
    with open(A + '/config/polled') as f:
        EPOLL.register(f, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)
        EPOLL.unregister(f)


def writes(n):
    """Beside that, in the same process: whoever looks what it has open finds that epoll."""
    with open(A + '/config/written', 'w+') as f:
        f.write('%d' % n)


def names(n):
    d = A + '/config/made.%d' % (n % 7)
    os.mkdir(d)
    os.mkdir(d + '/below')
    write(d + '/below/f', 'x')
    os.rename(d + '/below/f', d + '/f')
    assert sorted(os.listdir(d)) == ['below', 'f'], os.listdir(d)
    os.unlink(d + '/f')
    os.rmdir(d + '/below')
    os.rmdir(d)


def take_turns(n):
    """A lock that others want, too."""
    with open(A + '/locks/turns', 'w') as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        before = int(read(A + '/config/counter') or 0)
        write(A + '/config/counter', '%d' % (before + 1))


def take_turns_there(n):
    with open(B + '/locks/turns', 'w') as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        sync(B)
        before = int(read(B + '/config/counter') or 0)
        write(B + '/config/counter', '%d' % (before + 1))


def publish_there(n):
    """Host B writes what host A watches."""
    write(B + '/config/watched/%06d' % n, '%d' % n)
    time.sleep(0.005)


def gov(*args, codes=(0,)):
    done = subprocess.run([os.environ['GOV'], *args], stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, errors='replace')
    assert done.returncode in codes, '%s: %s' % (args, done.stdout[-300:])
    return done.stdout


def commands(n):
    """An operator's.  A change is done once, and its answer comes."""
    path = A + '/config/restored'
    gov('status', A, codes=(0, 6))  # 6: it waits for a leader
    gov('tag', 'beside', 'now', '--state', os.path.dirname(A) + '/state')
    write(path, '%d\n' % n)
    write(path, 'wrong')
    gov('restore', path)
    assert read(path) == '%d\n' % n, read(path)
    write(TMP + '/apply/applied', '%d\n' % n)
    gov('apply', TMP + '/apply', A + '/config')
    assert read(A + '/config/applied') == '%d\n' % n


def questions(n):
    """Their answers are long: what is cut off is asked for again."""
    gov('log', '-n', '200', A + '/config')
    gov('diff', A + '/config/restored')
    gov('backup', '-m', A, TMP + '/backup.tar')


class Watch:
    """inotify(7), as plain as it gets."""

    def __init__(self, path, mask):
        self.fd = libc.inotify_init1(os.O_NONBLOCK)
        assert libc.inotify_add_watch(self.fd, path.encode(), mask) > 0

    def events(self, seconds):
        """(mask, name) until none comes for so long."""
        found = []
        while select.select([self.fd], [], [], seconds)[0]:
            data, at = os.read(self.fd, 1 << 16), 0
            while at < len(data):
                mask, _, n = struct.unpack_from('III', data, at + 4)
                found.append((mask, data[at + 16:at + 16 + n].rstrip(b'\0')
                    .decode()))
                at += 16 + n
        return found


def restart():
    subprocess.run(CLUSTER + ['restart', '1'], check=True)


def main():
    os.mkdir(A + '/config/watched')
    os.mkdir(A + '/config/dir')
    write(A + '/config/counter', '0')
    write(A + '/config/dir/file', 'as it was')
    for i in range(300):
        write(A + '/config/dir/%03d' % i, '')

    # What is open before, and used afterwards.
    session = read(A + '/nodes/h1/session') \
        if os.path.exists(A + '/nodes/h1/session') else ''
    draft = open(A + '/config/draft', 'w')
    draft.write('begun, ')
    draft.flush()
    log = os.open(A + '/config/log', os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    gone = open(A + '/config/gone', 'w+')
    gone.write('still here')
    gone.flush()
    os.fsync(gone.fileno())
    os.unlink(A + '/config/gone')
    held = open(A + '/locks/held', 'w')
    fcntl.flock(held, fcntl.LOCK_EX)
    ranges = open(A + '/locks/ranges', 'w')
    fcntl.lockf(ranges, fcntl.LOCK_EX, 10, 0)
    listing = os.scandir(A + '/config/dir')
    seen = [next(listing).name for _ in range(20)]
    reader = open(A + '/config/dir/file')
    mapped = mmap.mmap(reader.fileno(), 0, prot=mmap.PROT_READ,
        flags=mmap.MAP_PRIVATE)
    bound = TMP + '/bound'
    os.mkdir(bound)
    subprocess.run(['mount', '--bind', A + '/config/dir', bound], check=True)
    os.chdir(A + '/config/dir')
    watch = Watch(A + '/config/watched', IN_CREATE | IN_CLOSE_WRITE)
    system = Watch(A + '/.gov', IN_CLOSE_WRITE)
    for kind in 'open', 'process', 'ttl=5s':
        d = A + '/config/' + kind
        os.mkdir(d)
        os.setxattr(d, 'gov.lifetime', kind.encode())
        lives[kind] = open(d + '/f', 'w')
        lives[kind].write('x')
        lives[kind].flush()
        os.fsync(lives[kind].fileno())
    lives['process'].close()
    dying = subprocess.Popen(['sh', '-c', 'echo > $0; read x',
        A + '/config/process/other'], stdin=subprocess.PIPE)
    while not os.path.exists(A + '/config/process/other'):
        time.sleep(0.01)
    other = open(B + '/locks/others', 'w')
    fcntl.flock(other, fcntl.LOCK_EX)
    got = threading.Event()

    def wait_for_it():
        with open(A + '/locks/others', 'w') as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            got.set()
    waiter = threading.Thread(target=wait_for_it, daemon=True)
    waiter.start()

    write(A + '/config/polled', '')
    write(A + '/config/restored', '')
    os.mkdir(TMP + '/apply')
    programs = {
        'puts files into epoll': Program(polls),
        'another thread does': Program(polls),
        'a third writes meanwhile': Program(writes),
        'writes a file, and reads it': Program(put),
        'renames files into place': Program(publish),
        'makes and removes directories': Program(names),
        'takes turns with another host': Program(take_turns),
        'and that one with it': Program(take_turns_there),
    }
    operators = Program(commands), Program(questions)
    there = Program(publish_there)
    looked = threading.Event()  # for its heartbeat
    refresh = Program(lambda n: (os.utime(A + '/config/ttl=5s/f'),
        time.sleep(0.2)), looked)
    for i in range(RESTARTS):
        restart()
        os.write(log, b'%d\n' % i)
        try:
            with open(B + '/locks/held', 'w') as f:
                fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
            ok(False, 'the lock is held', 'another had it after %d' % i)
        except BlockingIOError:
            pass
    over.set()
    longest = max(p.longest for p in programs.values())
    print('-\tlongest wait %d ms' % (longest * 1000))
    for text, program in programs.items():
        program.end(text)
    operators[0].end('gov status, tag, restore and apply')
    operators[1].end('gov log, diff and backup')
    there.end('another host writes what is watched')
    turns = sum(programs[p].n for p in ('takes turns with another host',
        'and that one with it'))
    sync(A)
    ok(int(read(A + '/config/counter')) == turns, 'no turn was lost',
        '%s of %d' % (read(A + '/config/counter'), turns))

    events = watch.events(2)
    made = [n for m, n in events if m & IN_CREATE]
    closed = [n for m, n in events if m & IN_CLOSE_WRITE]
    want = ['%06d' % i for i in range(there.n)]
    ok(made == want, 'each new file is one IN_CREATE, in order',
        '%d of %d' % (len(made), len(want)))
    ok(sorted(set(closed)) == want, 'and has its IN_CLOSE_WRITE',
        '%d of %d' % (len(closed), len(want)))
    ok(not got.is_set(), 'who waits for a lock waits on')
    fcntl.flock(other, fcntl.LOCK_UN)
    ok(got.wait(10), 'and gets it when it is free')
    try:
        with open(B + '/locks/ranges', 'w') as f:
            fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB, 5, 0)
        ok(False, 'byte ranges stay locked')
    except OSError as e:
        ok(e.errno in (errno.EAGAIN, errno.EACCES), 'byte ranges stay locked')
    sync(B)
    ok(all(os.path.exists(B + '/config/%s/f' % kind) for kind in lives),
        'what stands for a file, a process or a heartbeat is there')
    looked.set()
    refresh.end('a heartbeat is refreshed')
    dying.communicate()
    lives['open'].close()
    for kind, name in ('open', 'f'), ('process', 'other'):
        path = B + '/config/%s/%s' % (kind, name)
        end = time.monotonic() + 20
        while os.path.exists(path) and time.monotonic() < end:
            time.sleep(0.01)
        ok(not os.path.exists(path), 'and goes with it: ' + kind)
    ok('version' in [n for _, n in system.events(0.5)],
        'who watches .gov hears of it')

    fcntl.flock(held, fcntl.LOCK_UN)
    with open(B + '/locks/held', 'w') as f:
        fcntl.flock(f, fcntl.LOCK_EX)
    ok(True, 'a lock is free when its holder gives it back')

    draft.write('ended')
    draft.close()
    ok(read(A + '/config/draft') == 'begun, ended',
        'what was written before is committed with the rest')
    os.close(log)
    ok(read(A + '/config/log') == ''.join('%d\n' % i for i in range(RESTARTS)),
        'a log that is kept open has each line once', read(A + '/config/log'))
    gone.seek(0)
    ok(gone.read() == 'still here', 'a removed file is there while it is open')
    rest = [e.name for e in listing]
    ok(sorted(seen + rest) == sorted(os.listdir(A + '/config/dir')),
        'a directory that is being listed has each name once')
    ok(reader.read() == 'as it was' and mapped[:] == b'as it was',
        'a file that is open, and mapped, shows what it has')
    ok(read('file') == 'as it was', 'a working directory stays')
    ok(read(bound + '/file') == 'as it was', 'so does a bind mount')
    write('here', 'x')
    ok(read(bound + '/here') == 'x', 'and both show what is new')
    os.chdir('/')
    subprocess.run(['umount', bound], check=True)
    if session:
        ok(read(A + '/nodes/h1/session') == session, 'the session is the same')
    print('done\t')


main()
