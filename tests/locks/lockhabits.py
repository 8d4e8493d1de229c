"""What lockhabits.t does as programs do it.

govfs-consistency(7) L1, L2, L3.
"""
import os, subprocess, sys, tempfile, time
from actors import *

SECONDS = float(os.environ['HABIT_SECONDS'])


def for_a_while(one):
    """How often it goes; what it says when it is wrong."""
    end, n = time.monotonic() + SECONDS, 0
    while time.monotonic() < end:
        n += 1
        wrong = one()
        if wrong:
            return n, wrong
    return n, None


def together(definitions, expression, hosts=(1, 2, 3, 1)):
    """The answers of processes that do the same at once."""
    actors = [Actor(HOST[i]) for i in hosts]
    for actor in actors:
        actor(definitions)
        actor.start(expression)
    return [actor.wait(SECONDS + 20) for actor in actors]


def own_directory():
    """Without an earlier scenario's files."""
    return os.path.relpath(tempfile.mkdtemp(dir=HOST[1] + '/config'), HOST[1])


def everywhere(path):
    until(lambda: all(os.path.exists(h + '/' + path) for h in HOST[1:]))


@rounds(restore)
def test_asking():
    """A lock is taken or freed; who hears of that asks after it elsewhere."""
    for how, take, free in (
            ('fcntl', 'posix(F_WRLCK, 5, 1)', 'posix(F_UNLCK)'),
            ('an open file description', 'ofd(F_WRLCK, 5, 1)', 'ofd(F_UNLCK)'),
            ('lockf', 'lockf(fd, LOCK_EX, 1, 5)', 'lockf(fd, LOCK_UN)')):
        holder, other, same = (Actor(HOST[i]) for i in (1, 2, 1))
        for actor in (holder, other, same):
            actor.open('locks/ask')

        def one():
            for order, want in ((take, 1), (free, 2)):  # F_WRLCK, F_UNLCK
                holder(order)
                for actor in (other, same):
                    got = actor('ranged(F_GETLK, F_WRLCK, 0, 10)[0]')
                    if got != want:
                        return '%s: host %s says %s' % (order,
                            '21'[actor is same], got)

        n, wrong = for_a_while(one)
        ok(not wrong, 'L1: F_GETLK knows of a lock by %s as soon as that has '
            'returned on any host' % how, wrong, '%d times' % n)
        if how != 'an open file description':
            holder(take)
            holder('os.close(fd)')
            eq(same('ranged(F_GETLK, F_WRLCK, 0, 10)[0]'), 2,
                'L3: ... and that close has freed it, on the same host')
        end_all()


@rounds(restore)
def test_asking_alone():
    """Without a majority nobody knows; who asks is told so, and may be killed."""
    holder, other = Actor(HOST[1]), Actor(HOST[2])
    for actor in (holder, other):
        actor.open('locks/alone')
    holder('posix(F_RDLCK)')
    keep()
    cut_off(2)
    other.start('ranged(F_GETLK, F_WRLCK)')
    ok(not other.done(0.2), 'L1: cut off, F_GETLK waits for the others')
    watch = Watch()
    other.kill()
    eq(other.wait(5), 'DEAD', 'O7: ... until it is killed')
    watch.within(1000, 'O7: ... at once')
    other = Actor(HOST[2])
    got = other('fd = opened("locks/alone", os.O_RDONLY)\n'
        'ranged(F_GETLK, F_RDLCK)', 30)
    ok(got in ('EROFS', 'EIO'), 'L1: ... or fails, and never guesses', got)


REMOVING = '''
import fcntl as f
KINDS = {'flock': lambda fd: flock(fd, LOCK_EX),
    'fcntl': lambda fd: lockf(fd, LOCK_EX),
    'trying': lambda fd: lockf(fd, LOCK_EX | LOCK_NB)}
def locked(path, take):
    """As certbot, jj and others do, that remove their lock files."""
    while True:
        fd = opened(path)
        try:
            take(fd)
            here, mine = os.stat(path), os.fstat(fd)
            if (here.st_dev, here.st_ino) == (mine.st_dev, mine.st_ino):
                return fd
        except (BlockingIOError, FileNotFoundError):
            pass
        os.close(fd)
def count(seconds, where, kind):
    """How often it had the lock, and how often somebody else had it too."""
    end, n, both = time.monotonic() + seconds, 0, 0
    while time.monotonic() < end:
        fd = locked(where + '/lock', KINDS[kind])
        try:
            os.close(os.open(where + '/in', os.O_CREAT | os.O_EXCL))
        except FileExistsError:
            both += 1
        with open(where + '/count') as file:
            so_far = int(file.read())
        with open(where + '/count', 'w') as file:
            file.write(str(so_far + 1))
        os.unlink(where + '/in')
        os.unlink(where + '/lock')
        os.close(fd)
        n += 1
    return [n, both]
'''


@rounds(restore)
def test_removing():
    """Who frees a lock removes its file first."""
    for kind in ('flock', 'fcntl', 'trying'):
        where = own_directory()
        with open(HOST[1] + '/' + where + '/count', 'w') as f:
            f.write('0')
        everywhere(where + '/count')
        got = together(REMOVING, 'count(%f, %r, %r)' % (SECONDS, where, kind))
        good = all(isinstance(g, list) and g[1] == 0 for g in got)
        ok(good, 'L1: lock files that are removed exclude, by ' + kind, got)
        synced(3)
        if good:
            eq(int(read(HOST[3] + '/' + where + '/count')),
                sum(n for n, _ in got), 'O3: ... and nothing is lost')
        end_all()


@rounds(restore)
def test_removed():
    """What is open outlives its name, and its locks do."""
    for how, take in (('flock', 'flock(fd, LOCK_EX | LOCK_NB)'),
            ('fcntl', 'posix(F_WRLCK)'), ('OFD', 'ofd(F_WRLCK)')):
        for way in ('removed', 'replaced'):
            name = 'config/%s-%s' % (way, how)
            with open(HOST[1] + '/' + name, 'w') as f:
                f.write('old')
            everywhere(name)
            p, q, r = (Actor(HOST[i]) for i in (1, 2, 2))
            for actor in (p, q, r):
                actor.open(name)
            p(take)
            if way == 'removed':
                os.unlink(HOST[3] + '/' + name)
            else:
                with open(HOST[3] + '/' + name + '.new', 'w') as f:
                    f.write('new')
                os.rename(HOST[3] + '/' + name + '.new', HOST[3] + '/' + name)
            eq(q(take), 'EAGAIN', 'L1: a %s file stays locked, by %s' %
                (way, how))
            p('os.close(fd)')
            ok(until(lambda: q(take) is None),
                'L1: ... then who has it open can lock it')
            eq(r(take), 'EAGAIN', 'L1: ... and excludes others')
            eq(q('os.pread(fd, 9, 0).decode()'), 'old',
                'L1: ... finds what it was')
            eq(q('os.path.exists(%r) and '
                'os.stat(%r).st_ino == os.fstat(fd).st_ino' % (name, name)),
                False, 'L1: ... and sees that the name has moved on')
            end_all()
    ok(until_free('(removed)'), 'L6: and nothing is left',
        locks(1, '(removed)'))


@rounds(restore)
def test_nested():
    """A script that holds a lock shared runs one that takes it, too."""
    path = [h and h + '/locks/nested' for h in HOST]
    holder = spawn(['flock', '-s', path[1], 'sh', '-c',
        'read go; flock -s -n "$0" echo at once; flock -s "$0" echo both',
        path[1]], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        universal_newlines=True)
    until(lambda: locks(1, 'locks/nested'))
    writer = spawn(['flock', path[2], 'echo', 'writer'],
        stdout=subprocess.PIPE, universal_newlines=True)
    waiting('locks/nested', 1)
    said = holder.communicate('go\n', timeout=60)[0]
    eq(said, 'at once\nboth\n',
        'L2: whom only the order keeps waiting goes first after a while')
    eq(writer.communicate(timeout=60)[0], 'writer\n',
        'L2: ... and who was before him is next')


KEEPING = '''
def whole(fd, kind, command=F_SETLKW):
    fcntl(fd, command, struct.pack('hhqqi4x', kind, 0, 0, 0, 0))
WAYS = {'flock': (lambda fd: flock(fd, LOCK_EX), lambda fd: flock(fd, LOCK_UN)),
    'fcntl': (lambda fd: whole(fd, F_WRLCK), lambda fd: whole(fd, F_UNLCK)),
    'OFD': (lambda fd: whole(fd, F_WRLCK, OFD_SETLKW),
        lambda fd: whole(fd, F_UNLCK, OFD_SETLKW)),
    'fcntl, freed by another close': (lambda fd: whole(fd, F_WRLCK),
        lambda fd: os.close(os.open('/proc/self/fd/%d' % fd, os.O_RDONLY)))}
def keeping(seconds, path, way):
    """Counts in a file that it never closes."""
    end, n, fd = time.monotonic() + seconds, 0, os.open(path, os.O_RDWR)
    lock, free = WAYS[way]
    while time.monotonic() < end:
        lock(fd)
        so_far = int(os.pread(fd, 20, 0))
        os.pwrite(fd, b'%d' % (so_far + 1), 0)
        free(fd)
        n += 1
    return n
'''


@rounds(restore)
def test_keeping_open():
    """Lock, read, write, unlock, as the manuals of PHP and Perl show it."""
    for way in ('flock', 'fcntl', 'OFD', 'fcntl, freed by another close'):
        name = 'config/keeping'
        with open(HOST[1] + '/' + name, 'w') as f:
            f.write('0')
        everywhere(name)
        got = together(KEEPING, 'keeping(%f, %r, %r)' % (SECONDS, name, way))
        ok(all(isinstance(n, int) and n > 0 for n in got),
            'F2: what is written under a lock by %s' % way, got)
        end_all()
        synced(3)
        eq(int(read(HOST[3] + '/' + name)), sum(n for n in got
            if isinstance(n, int)), 'F2: ... is there for the next holder')
        os.unlink(HOST[1] + '/' + name)
        until(lambda: not any(os.path.exists(h + '/' + name)
            for h in HOST[1:]))


@rounds(restore)
def test_refused():
    """What can't be committed is told by the unlock."""
    p, q = Actor(HOST[1]), Actor(HOST[2])
    os.close(os.open(HOST[1] + '/locks/db', os.O_CREAT | os.O_RDWR))
    for way, take, free in (
            ('flock', 'flock(fd, LOCK_EX)', 'flock(fd, LOCK_UN)'),
            ('fcntl', 'posix(F_WRLCK, wait=True)', 'posix(F_UNLCK)'),
            ('OFD', 'ofd(F_WRLCK, wait=True)', 'ofd(F_UNLCK)')):
        name = own_directory() + '/refused'
        with open(HOST[1] + '/' + name, 'w') as f:
            f.write('old')
        everywhere(name)
        p('fd = opened(%r, os.O_RDWR)' % name)
        q('fd = opened(%r, os.O_RDWR)' % name)
        p(take)
        p('os.pwrite(fd, b"ne", 0)')  # a complete rewrite would be committed by a timer
        os.setxattr(HOST[1] + '/' + name, 'gov.guard', b'/locks/db')
        eq(p(free), 'ESTALE', 'F2: unlocking by %s tells what is refused' % way)
        eq(q(take, 5), None, 'L3: ... and frees the lock')
        eq(q('os.pread(fd, 9, 0).decode()'), 'old', 'F2: ... of the old text')
        p('os.close(fd)')
        q('os.close(fd)')


READING = '''
def reading(seconds, path):
    """Holds it shared nearly all the time."""
    end, fd = time.monotonic() + seconds, opened(path)
    while time.monotonic() < end:
        flock(fd, LOCK_SH)
        time.sleep(0.2)
        flock(fd, LOCK_UN)
    os.close(fd)
'''


@rounds(restore)
def test_readers():
    """On a disk a writer may wait for ever where readers never stop."""
    readers = [Actor(HOST[i]) for i in (1, 2, 3, 1, 2, 3)]
    for reader in readers:
        reader(READING)
    for reader in readers:
        reader.start('reading(%f, "locks/readers")' % (SECONDS + 3))
        time.sleep(0.03)  # so that one always holds it
    writer = Actor(HOST[2])
    writer.open('locks/readers')
    watch = Watch()
    eq(writer('flock(fd, LOCK_EX)'), None, 'L2: a writer gets his turn')
    watch.within(1000, 'L2: ... as soon as those before him have ended')
    writer('flock(fd, LOCK_UN)')
    eq([r.wait(SECONDS + 20) for r in readers], [None] * 6,
        'L2: ... and the readers go on')


@rounds(restore)
def test_order_is_no_deadlock():
    p, q, w = (Actor(HOST[i]) for i in (1, 2, 3))
    for actor in (p, q, w):
        actor('a = opened("locks/oa")\nb = opened("locks/ob")')
    p('posix(F_RDLCK, 0, 1, a)')
    q('posix(F_RDLCK, 0, 1, b)')
    w.start('posix(F_WRLCK, 0, 1, a, wait=True)')
    waiting('locks/oa', 1)
    q.start('(posix(F_RDLCK, 0, 1, a, wait=True), posix(F_UNLCK, at=a), '
        'posix(F_UNLCK, at=b))[0]')
    waiting('locks/oa', 2)
    eq(p('posix(F_WRLCK, 0, 1, b, wait=True)', 10), None,
        'L3: no EDEADLK where no holder waits for another')
    eq(q.wait(5), None, 'L2: ... and all get what they wait for')
    p('posix(F_UNLCK, at=a)')
    eq(w.wait(5), None, 'L2: ... one after the other')


RING = '''
def ring(seconds, path, n):
    """ping_pong of Samba: the next lock before the last one is freed."""
    fd, i, done = opened(path), 0, 0
    end = time.monotonic() + seconds
    lockf(fd, LOCK_EX, 1, 0)
    while time.monotonic() < end:
        lockf(fd, LOCK_EX, 1, (i + 1) % n)
        lockf(fd, LOCK_UN, 1, i)
        i, done = (i + 1) % n, done + 1
    os.close(fd)
    return done
'''


@rounds(restore)
def test_ring():
    got = together(RING, 'ring(%f, "locks/ring", 5)' % SECONDS)
    ok(all(isinstance(n, int) and n > 0 for n in got),
        'L1 L3: ping_pong on three hosts', got)


run_tests(globals(), 800, restore)
print('done', flush=True)
