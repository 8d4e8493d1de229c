"""What gov_watch.t asks of gov watch: who follows it has the tree.

A Follower believes nothing but what gov watch tells.  When all is quiet, it must
know each file by the revision that it has.
"""
import ctypes, os, random, shutil, subprocess, threading, time
from actors import *

HABIT_S = int(os.environ['HABIT_SECONDS'])
SEED = int(os.environ.get('SEED', os.environ['GOV_SEED']))


class Follower:
    """The names below a directory, from what it was like at first and what gov
    watch --json tells."""

    def __init__(self, path, inside=False):
        self.path, self.known, self.left, self.events = path, tree(path), {}, []
        self.inside = inside  # it is told where it is
        self.gov = subprocess.Popen([GOV, 'watch', '--json',
            '.' if inside else path], cwd=path if inside else '/',
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        RUNNING.append(self.gov)
        if self.gov.stderr.readline() != b'gov: watching\n':
            need(False, 'gov watch begins')
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.gov.stdout:
            event = json.loads(line)
            if self.inside:
                event['path'] = self.path + event['path'][1:]
            self.apply(**event)
            self.events.append(event)

    def below(self, path):
        return [p for p in list(self.known) if p == path or
            p.startswith(path + '/')]

    def apply(self, event, path, rev=None):
        left, self.left = self.left, {}
        if path.endswith('/') or path == self.path:
            return  # a directory, of itself
        if event.startswith(('DELETE', 'MOVED')):
            gone = {p[len(path):]: self.known.pop(p) for p in self.below(path)}
        if event == 'MOVED_FROM,ISDIR':
            self.left = gone
        elif event == 'MOVED_TO,ISDIR':
            self.known.update({path + p: r for p, r in left.items()})
        if event in ('CREATE,ISDIR', 'MOVED_TO,ISDIR'):
            self.known[path] = 'dir'
        elif event in ('CREATE', 'MOVED_TO') or rev is not None and \
                event in ('MODIFY', 'CLOSE_WRITE', 'ATTRIB'):
            self.known[path] = rev

    def told(self, path, rev):
        return any(e['path'] == path and e.get('rev') == rev
            for e in list(self.events))

    def differs(self):
        both = dict(self.known), tree(self.path)
        return {p: [names.get(p, 'none') for names in both]
            for p in set(both[0]) | set(both[1])
            if both[0].get(p, 'none') != both[1].get(p, 'none')}

    def judge(self, text):
        """It has the tree once it has heard of a change that is made now."""
        now = '%s/now.%d' % (self.path, time.monotonic_ns())
        os.close(os.open(now, os.O_CREAT | os.O_WRONLY))
        good = until(lambda: any(e['path'] == now for e in list(self.events))
            and not self.differs())
        ok(good, text, 'known, there: %r' % self.differs(), *self.events[-40:])


def tree(path):
    """{name: its revision, or 'dir'}; of a plain directory, no revisions."""
    ret = {}
    for at, dirs, files in os.walk(path):
        ret.update({at + '/' + d: 'dir' for d in dirs
            if not os.path.islink(at + '/' + d)})
        ret.update({at + '/' + f: revision(at + '/' + f) for f in files})
    return ret


def revision(path):
    try:
        return int(os.getxattr(path, 'gov.rev', follow_symlinks=False))
    except OSError:
        return None


def fresh(name):
    """A new directory, which all hosts show."""
    os.mkdir(HOST[1] + '/config/' + name)
    for host in (1, 2, 3):
        synced(host)
    return '/config/' + name


# ---- whatever is done to a tree ----

def exchange(a, b):
    if ctypes.CDLL(None, use_errno=True).renameat2(-100, a.encode(), -100,
            b.encode(), 2) == -1:
        raise OSError(ctypes.get_errno(), 'renameat2')


def change(chance, root):
    def some():
        return '/'.join([root] + [chance.choice('abcd')
            for _ in range(chance.randint(1, 3))])
    a, b, way = some(), some(), chance.randrange(9)
    if way == 0:
        os.makedirs(a)
    elif way in (1, 2):
        with open(a, 'w') as f:
            f.write(str(chance.random()))
    elif way == 3:
        with open(a + '.new', 'w') as f:
            f.write(str(chance.random()))
        os.rename(a + '.new', b)
    elif way in (4, 5):
        os.rename(a, b)
    elif way == 6:
        exchange(a, b)
    elif way == 7:
        shutil.rmtree(a)
    else:
        os.unlink(a)


class Churn(threading.Thread):
    """Somebody changes that directory, as that host shows it, until end()."""

    def __init__(self, host, root):
        super().__init__(daemon=True)
        self.root, self.chance = HOST[host] + root, random.Random(SEED + host)
        self.over, self.n = False, 0
        self.start()

    def run(self):
        while not self.over:
            try:
                change(self.chance, self.root)
                self.n += 1
            except OSError:
                pass

    def goes_on(self):
        n = self.n + 50
        ok(until(lambda: self.n >= n), 'others go on')

    def end(self):
        self.over = True
        self.join()


def test_follow():
    """Two hosts change one tree; it is followed on one of them, and a third."""
    root = fresh('follow')
    followers = [Follower(HOST[host] + root) for host in (1, 3)]
    churns = [Churn(1, root), Churn(2, root)]
    time.sleep(HABIT_S)
    for c in churns:
        c.end()
    for host in (1, 2, 3):
        synced(host)
    followers[0].judge('W1: who follows gov watch has the tree, where it is '
        'changed')
    followers[1].judge('W1: ... and on another host')


def test_displaced():
    """A file is closed when a directory has got its name."""
    root = HOST[1] + fresh('displaced')
    follower = Follower(root)
    with open(root + '/a', 'w') as f:
        os.unlink(root + '/a')
        os.mkdir(root + '/a')
        f.write('x')
    follower.judge('W1: the end of a removed file is not told of a directory '
        'that has its name')


def test_begin():
    """It begins while directories come and go: later each of them is watched."""
    root = fresh('begin')
    churn, end, late = Churn(2, root), time.monotonic() + HABIT_S, []
    while time.monotonic() < end or len(late) < 5:
        late.append(Follower(HOST[1] + root))
        time.sleep(HABIT_S / 20)
    churn.end()
    synced(1)
    paths = [p + '/last' for p, rev in tree(HOST[1] + root).items()
        if rev == 'dir'] + [HOST[1] + root + '/last']
    for path in paths:
        with open(path, 'w') as f:
            f.write('x')
    revs = {path: revision(path) for path in paths}
    missed = lambda: [path for path in paths for f in late
        if not f.told(path, revs[path])]
    until(lambda: not missed())
    eq(missed(), [], 'W1: what is made while gov watch begins is watched: '
        '%d times %d directories' % (len(late), len(paths)))


def test_restart():
    """The daemon is killed and started again while others go on."""
    root = fresh('restart')
    for name in ('/changed', '/removed', '/kept'):
        with open(HOST[3] + root + name, 'w') as f:
            f.write('x')
    followers = [Follower(HOST[3] + root, inside) for inside in (False, True)]
    cluster('kill', '3')
    os.unlink(HOST[1] + root + '/removed')
    with open(HOST[1] + root + '/changed', 'w') as f:
        f.write('y')
    cluster('start', '3')
    churn = Churn(1, root)
    for _ in range(1 + HABIT_S // 10):
        churn.goes_on()
        cluster('kill', '3')
        churn.goes_on()
        cluster('start', '3')
    churn.end()
    synced(3)
    followers[0].judge('a daemon that starts again: who follows gov watch has '
        'the tree')
    followers[1].judge('... also from within its mount')
    eq([e for f in followers for e in f.events if e['path'].endswith('/kept')],
        [], '... and hears nothing of what has not changed')
    with open(HOST[1] + root + '/last', 'w') as f:
        f.write('x')
    synced(3)
    followers[0].judge('... and hears of what follows')


def test_overflow():
    """More events than the kernel keeps, for one that does not read them."""
    most = int(read('/proc/sys/fs/inotify/max_queued_events'))
    root = TMP + '/overflow'
    os.mkdir(root)
    follower = Follower(root)
    suspend(follower.gov.pid)
    for i in range(most + 1000):
        os.close(os.open('%s/%d' % (root, i), os.O_CREAT | os.O_WRONLY))
        if i % 2:
            os.unlink('%s/%d' % (root, i))
    os.kill(follower.gov.pid, signal.SIGCONT)
    follower.judge('W3: after more events than the kernel keeps it has the '
        'names')


# ---- one file, as people save it ----

WAYS = {
    'written in place': ('f', 'echo $n > f'),
    'renamed over': ('f', 'echo $n > .new; mv .new f'),
    'removed and made': ('f', 'rm -f f; echo $n > f'),
    'sed -i': ('f', 'echo 0 >> f; sed -i "s/.*/$n/" f'),
    'vim': ('f', 'vim -es -u NONE -c "s/.*/$n/" -c wq f'),
    'vim with backupcopy=no':
        ('f', 'vim -es -u NONE --cmd "set bkc=no" -c "s/.*/$n/" -c wq f'),
    'a link to another': ('f', 'echo $n > f$n; ln -sfn f$n f'),
    'a directory behind a link':
        ('now/f', 'mkdir v$n; echo $n > v$n/f; ln -sfn v$n now'),
    'two links, as Kubernetes has them':
        ('f', 'mkdir ..v$n; echo $n > ..v$n/f; ln -sfn ..v$n ..new; '
            'mv -T ..new ..data; [ -e f ] || ln -s ..data/f f'),
    'a directory made anew': ('d/f', 'rm -rf d; mkdir d; echo $n > d/f'),
    'a directory changed for another':
        ('d/f', 'rm -rf old; mkdir new; echo $n > new/f; '
            '[ ! -e d ] || mv d old; mv new d'),
    'git checkout': ('r/f', 'if [ ! -e r ]; then git init -q r; cd r; '
        'for i in 1 2 3 4; do echo $i > f; git add f; '
        'git -c user.name=x -c user.email=x commit -qm $i; git tag v$i; '
        'done; else cd r; fi; git checkout -q v$n'),
}


def test_ways():
    """A file is saved again and again; each time that is told."""
    for i, (way, (name, script)) in enumerate(WAYS.items()):
        root = fresh('way%d' % i)
        save = lambda n: subprocess.run(['sh', '-c', script], check=True,
            cwd=HOST[1] + root, env=dict(os.environ, n=str(n)),
            stdin=subprocess.DEVNULL)
        save(1)
        synced(2)
        paths = [HOST[host] + root + '/' + name for host in (1, 2)]
        followers = [Follower(path) for path in paths]
        missed = []
        for n in (2, 3, 4):
            save(n)
            rev = int(os.getxattr(paths[0], 'gov.rev'))
            missed += [(n, rev, f.events) for f in followers
                if not until(lambda: f.told(f.path, rev), 1)]
        eq(missed, [], 'a file watched by its path: %s' % way)


try:
    print('#\tSEED=%d' % SEED, flush=True)
    run_tests(globals(), 600 + 10 * HABIT_S, restore)
    print('done', flush=True)
finally:
    restore()
