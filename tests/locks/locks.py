"""What locks.t asks of locks, on three hosts.

govfs-consistency(7) L1, L2, L3, L5, L6.
"""
import os, signal, subprocess, sys, time
from actors import *

LOOPS = int(os.environ.get('LOCK_LOOPS', '40'))
KILLS = int(os.environ.get('LOCK_KILLS', '20'))
RELEASE_MS = 200


def four():
    return [Actor(HOST[i]) for i in (1, 2, 3, 1)]


def fresh(name):
    """A path that nothing had before."""
    return '%s/%s.%d' % (TMP, name, time.monotonic_ns())


@rounds(restore)
def test_flock():
    p, q, r, s = four()
    for actor in (p, q, r, s):
        actor.open('locks/f')
    eq(p('flock(fd, LOCK_EX)'), None, 'L1: flock takes a free lock')
    for actor, where in ((q, 'another host'), (s, 'the same host')):
        eq(actor('flock(fd, LOCK_EX | LOCK_NB)'), 'EAGAIN',
            'L1: it excludes an exclusive lock on ' + where)
        eq(actor('flock(fd, LOCK_SH | LOCK_NB)'), 'EAGAIN',
            'L1: and a shared lock on ' + where)
    p('flock(fd, LOCK_UN)')
    eq([a('flock(fd, LOCK_SH | LOCK_NB)') for a in (q, r, s)], [None] * 3,
        'L1: freed, it can be shared by three')
    eq(p('flock(fd, LOCK_EX | LOCK_NB)'), 'EAGAIN',
        'L1: a shared lock excludes an exclusive one')
    eq(q('flock(fd, LOCK_EX | LOCK_NB)'), 'EAGAIN',
        'L1: an upgrade is refused while others share it')
    r('flock(fd, LOCK_UN)')
    s('flock(fd, LOCK_UN)')
    q('flock(fd, LOCK_SH)')
    eq(q('flock(fd, LOCK_EX | LOCK_NB)'), None,
        'L1: an upgrade alone goes through')
    eq(r('flock(fd, LOCK_SH | LOCK_NB)'), 'EAGAIN', 'L1: ... and excludes')
    eq(q('flock(fd, LOCK_SH | LOCK_NB)'), None, 'L1: a downgrade')
    eq(r('flock(fd, LOCK_SH | LOCK_NB)'), None, 'L1: ... lets others in')
    q.start('flock(fd, LOCK_EX)')
    waiting('locks/f', 1)
    ok(not q.done(0.1), 'L1: a blocking upgrade waits')
    r('flock(fd, LOCK_UN)')
    eq(q.wait(5), None, 'L1: ... and is granted when the other leaves')
    eq(q('flock(fd, LOCK_EX | LOCK_NB)'), None, 'L1: taken again it is kept')
    q('os.close(fd)')
    eq(p('flock(fd, LOCK_EX)', 5), None, 'L1: close frees it')
    p('fd2 = os.dup(fd)')
    p('os.close(fd)')
    eq(q('fd = opened("locks/f")\nflock(fd, LOCK_EX | LOCK_NB)'), 'EAGAIN',
        'L1: not while a duplicate is open')
    eq(p('pid = child()\nos.close(fd2)'), None, 'L1: a child inherits it')
    eq(q('flock(fd, LOCK_EX | LOCK_NB)'), 'EAGAIN',
        'L1: ... and holds it after its parent closed')
    p('os.kill(pid, signal.SIGKILL)')
    p('os.waitpid(pid, 0)')
    eq(q('flock(fd, LOCK_EX)', 2), None, 'L1: ... until it dies')
    end_all()


@rounds(restore)
def test_flock_program():
    path = [h and h + '/locks/prog' for h in HOST]

    def flock(host, *args):
        return subprocess.run(['flock'] + list(args[:-1]) + [path[host]] +
            args[-1].split()).returncode

    eq(flock(1, '-n', 'true'), 0, 'L1: flock(1) runs its command')
    holder = Actor(HOST[2])
    holder.open('locks/prog')
    holder('flock(fd, LOCK_EX)')
    eq(flock(1, '-n', 'true'), 1, 'L1: flock -n: 1 while it is held')
    eq(flock(1, '-n', '-s', 'true'), 1, 'L1: flock -n -s: 1, too')
    watch = Watch()
    eq(flock(3, '-w', '0.3', 'true'), 1,
        'L1: flock -w: 1 when the time is over')
    watch.not_before(300, 'L1: ... and not before')
    watch.within(1500, 'L1: ... nor long after')
    holder('flock(fd, LOCK_SH)')
    eq(flock(1, '-n', '-s', 'true'), 0, 'L1: flock -s shares')
    holder.end()
    eq(flock(1, '-w', '20', 'true'), 0, 'L1: flock(1) after the holder')


@rounds(restore)
def test_posix():
    p, q, r, s = four()
    for actor in (p, q, r, s):
        actor.open('locks/p')
    eq(p('posix(F_WRLCK, 0, 10)'), None, 'L1: fcntl locks a range')
    eq(q('posix(F_WRLCK, 10, 10)'), None, 'L1: another has the next one')
    for actor, where in ((r, 'another host'), (s, 'the same host')):
        eq(actor('posix(F_WRLCK, 5, 1)'), 'EAGAIN',
            'L1: a range excludes on ' + where)
        eq(actor('posix(F_RDLCK, 9, 2)'), 'EAGAIN',
            'L1: ... one byte is enough')
    eq(r('posix(F_WRLCK, 20)'), None, 'L1: to the end of the file')
    eq(s('posix(F_WRLCK, 1 << 40, 1)'), 'EAGAIN', 'L1: ... however long')
    got = s('ranged(F_GETLK, F_RDLCK, 5, 100)')
    eq(got[0], 1, 'L1: F_GETLK tells of a holder')
    eq(got[4], p.pid, 'L1: ... by its process, on the same host')
    got = s('ranged(F_GETLK, F_WRLCK, 12, 1)')
    eq(got, [1, 0, 10, 10, 0], 'L1: ... and by none from another')
    eq(s('ranged(F_GETLK, F_WRLCK, 0, 1)')[2:4], [0, 10],
        'L1: ... with its range')
    p('posix(F_UNLCK, 4, 2)')
    eq(s('posix(F_WRLCK, 4, 2)'), None, 'L1: a hole in a range is free')
    eq(s('posix(F_WRLCK, 3, 1)'), 'EAGAIN', 'L1: ... and no wider')
    eq(s('posix(F_WRLCK, 6, 1)'), 'EAGAIN', 'L1: ... on either side')
    s('posix(F_UNLCK)')
    p('posix(F_RDLCK, 0, 10)')
    eq(q('posix(F_RDLCK, 0, 10)'), None, 'L1: ranges are shared')
    eq(p('posix(F_WRLCK, 0, 10)'), 'EAGAIN', 'L1: ... then not written')
    q('posix(F_UNLCK)')
    q.start('posix(F_WRLCK, 5, 5, wait=True)')
    waiting('locks/p', 1)
    ok(not q.done(), 'L1: F_SETLKW waits')
    p('os.close(opened("locks/p"))')
    eq(q.wait(5), None, 'L1: any close by the process frees its ranges')
    eq(q('lockf(fd, LOCK_EX | LOCK_NB, 0)'), 'EAGAIN', 'L1: lockf is refused')
    r('os.close(fd)')
    eq(q('lockf(fd, LOCK_EX, 0)', 5), None, 'L1: ... and granted')
    eq(p('flock(fd, LOCK_EX | LOCK_NB)'), None,
        'L1: flock and fcntl do not see each other')
    end_all()


@rounds(restore)
def test_ofd():
    p, q, r, s = four()
    for actor in (p, q, r, s):
        actor.open('locks/o')
    eq(p('ofd(F_WRLCK, 0, 10)'), None, 'L1: OFD locks a range')
    eq(q('ofd(F_WRLCK, 0, 1)'), 'EAGAIN', 'L1: OFD against OFD, two hosts')
    eq(s('ofd(F_WRLCK, 0, 1)'), 'EAGAIN', 'L1: ... one host')
    eq(r('posix(F_WRLCK, 0, 1)'), 'EAGAIN', 'L1: OFD against POSIX')
    eq(p('fd2 = opened("locks/o")\nofd(F_WRLCK, 0, 1, fd2)'), 'EAGAIN',
        'L1: OFD against OFD within a process')
    p('os.close(fd2)')
    eq(q('ofd(F_WRLCK, 0, 1)'), 'EAGAIN',
        'L1: closing another descriptor frees no OFD lock')
    q.start('ofd(F_WRLCK, 0, 1, wait=True)')
    waiting('locks/o', 1)
    p('pid = child()\nos.close(fd)')
    ok(not q.done(0.3), 'L3: an OFD lock stays with an inherited descriptor')
    watch = Watch()
    p('os.kill(pid, signal.SIGKILL)')
    eq(q.wait(5), None, 'L3: ... and goes with its last holder')
    watch.within(RELEASE_MS, 'L3: ... in 0.2 s')
    q('os.close(fd)')
    eq(r('posix(F_WRLCK, 0, 1, wait=True)', 2), None,
        'L1: the last close frees an OFD lock')
    end_all()


def together(orders, seconds=60):
    actors = [Actor(HOST[i]) for i in (1, 2, 3)]
    for actor, order in zip(actors, orders):
        actor.start(order)
    got = [actor.wait(seconds) for actor in actors]
    end_all()
    return got


COUNTERS = '''
def count(path, n, take, free, on_lock=False):
    for i in range(n):
        fd = opened(path + ('' if on_lock else '.lock'))
        take(fd)
        if on_lock:
            text = os.pread(fd, 100, 0)
            os.pwrite(fd, b'%d' % (int(text or b'0') + 1), 0)
            os.fsync(fd)
        else:
            with open(path) as f:
                text = f.read()
            with open(path, 'w') as f:
                f.write(str(int(text) + 1))
        if free is not None:
            free(fd)
        os.close(fd)
    return n
ex = lambda fd: flock(fd, LOCK_EX)
un = lambda fd: flock(fd, LOCK_UN)
lex = lambda fd: lockf(fd, LOCK_EX)
lun = lambda fd: lockf(fd, LOCK_UN)
'''


def orders(definitions, expression):
    return '(exec(%r, globals()), %s)[1]' % (definitions, expression)


@rounds(restore)
def test_counters():
    for how, take, free, on_lock in (
            ('flock', 'ex', 'un', False), ('lockf', 'lex', 'lun', False),
            ('flock, freed by close', 'ex', 'None', False),
            ('lockf of the counter itself', 'lex', 'lun', True),
            ('flock of the counter itself', 'ex', 'None', True)):
        path = 'config/count'
        with open(HOST[1] + '/' + path, 'w') as f:
            f.write('0')
        expression = 'count(%r, %d, %s, %s, %s)' % (path, LOOPS, take, free,
            on_lock)
        until(lambda: all(os.path.exists(h + '/' + path) for h in HOST[1:]))
        got = together([orders(COUNTERS, expression)] * 3)
        eq(got, [LOOPS] * 3, 'O3 L1: counting under %s' % how)
        eq(subprocess.run([GOV, 'cat', '--strict', HOST[2] + '/' + path],
            stdout=subprocess.PIPE).stdout.decode(), str(3 * LOOPS),
            'O3 L1: ... loses nothing')
        os.unlink(HOST[1] + '/' + path)
        until(lambda: not any(
            os.path.exists(h + '/' + path) for h in HOST[1:]))
    p, q, _, _ = four()
    p.open('config/seen')
    p('os.write(fd, b"old")')
    p('os.fsync(fd)')
    synced(2)
    q('fd = opened("config/seen", os.O_RDONLY)')
    q('os.pread(fd, 10, 0).decode()')
    p('flock(fd, LOCK_EX)')
    p('os.pwrite(fd, b"newer", 0)')
    p('os.fsync(fd)')
    p('flock(fd, LOCK_UN)')
    q('flock(fd, LOCK_SH)')
    eq(q('os.pread(fd, 10, 0).decode()'), 'newer',
        'O3: a handle that was open before shows it when it has the lock')
    eq(q('os.fstat(fd).st_size'), 5, 'O3: ... with its size')
    end_all()


def queue_up(actors, name, expression):
    for n, actor in enumerate(actors):
        actor.start(expression)
        if not waiting(name, n + 1):
            ok(False, 'a waiter queues', locks(1, name))


@rounds(restore)
def test_order():
    for kind, take, free in (('flock', 'flock(fd, LOCK_EX)',
            'flock(fd, LOCK_UN)'), ('fcntl',
            'posix(F_WRLCK, 3, 4, wait=True)', 'posix(F_UNLCK)')):
        name, log = 'locks/fifo-' + kind, fresh('fifo')
        holder = Actor(HOST[1])
        actors = [Actor(HOST[i]) for i in (2, 3, 1, 3, 2, 1)]
        for actor in [holder] + actors:
            actor.open(name)
        holder(take)
        for n, actor in enumerate(actors):
            actor.start('(%s, note(%r, "%d"), %s)[0]' % (take, log, n, free))
            if not waiting(name, n + 1):
                ok(False, 'waiter %d queues' % n, locks(1, name))
        rows = locks(3, name)
        until(lambda: len(locks(3, name)) == 7)
        rows = locks(3, name)
        eq([state for state, _ in rows], ['held'] + ['waits'] * 6,
            'L6: .gov/locks shows the holder of a %s, then who waits' % kind)
        eq([row['pid'] for _, row in rows],
            [str(a.pid) for a in [holder] + actors],
            'L6: ... in the order they came, on every host')
        held = rows[0][1]
        like = (held['host'], held['comm'][:6])
        eq(like, ('h1', 'python'), 'L6: ... with host and comm')
        ok(abs(time.time() - float(held['since'])) < 60, 'L6: ... since when',
            held)
        eq(int(held['token']), token(2, name), 'L6: ... and its token')
        holder(free)
        eq([a.wait(10) for a in actors], [None] * 6, 'L2: all get it')
        eq(read(log).split(), list('012345'), 'L2: in the order they came')
        end_all()
        ok(until_free(name), 'L2: then it is free', locks(1, name))


@rounds(restore)
def test_interrupts():
    for kind, take in (('flock', 'flock(fd, LOCK_EX)'),
            ('fcntl', 'posix(F_WRLCK, wait=True)')):
        name = 'locks/int-' + kind
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGALRM,
                signal.SIGKILL):
            holder, waiter, last = (Actor(HOST[i]) for i in (1, 2, 3))
            for actor in (holder, waiter, last):
                actor.open(name)
            holder(take)
            queue_up([waiter, last], name, take)
            watch = Watch()
            waiter.kill(number)
            eq(waiter.wait(5), 'DEAD' if number == signal.SIGKILL else 'EINTR',
                'L2: %s ends the wait for a %s' % (number.name, kind))
            watch.within(500, 'L2: ... at once')
            ok(waiting(name, 1), 'L2: ... and its place in the queue',
                locks(1, name))
            holder.end()
            eq(last.wait(5), None, 'L2: ... the next one gets the lock')
            end_all()
            ok(until_free(name), 'L2: and nothing is left', locks(1, name))


GHOSTS = '''
def ghosts(seconds, path):
    """Takes it again and again, interrupted at any moment."""
    end, n, fd = time.monotonic() + seconds, 0, opened(path)
    delay = 0.0005 + os.getpid() % 7 * 0.0003
    while time.monotonic() < end:
        delay = delay * 1.3 if delay < 0.02 else 0.0005
        try:
            signal.setitimer(signal.ITIMER_REAL, delay)
            flock(fd, LOCK_EX)
            signal.setitimer(signal.ITIMER_REAL, 0)
            n += 1
            flock(fd, LOCK_UN)
        except Interrupted:
            pass
    signal.setitimer(signal.ITIMER_REAL, 0)
    flock(fd, LOCK_UN)
    return n
'''


@rounds(restore)
def test_ghosts():
    actors = [Actor(HOST[i]) for i in (1, 2, 3)]
    for actor in actors:
        actor.start(orders(GHOSTS, 'ghosts(3, "locks/ghost")'))
    got = [actor.wait(20) for actor in actors]
    ok(all(isinstance(n, int) for n in got),
        'L2: takers that are interrupted at any moment', got)
    ok(until_free('locks/ghost'), 'L2: ... leave no grant that nobody has',
        locks(1, 'locks/ghost'))
    end_all()


@rounds(restore)
def test_deadlock():
    p, q, r, s = four()
    for other, where in ((q, 'two hosts'), (s, 'one host')):
        p.open('locks/dl')
        other.open('locks/dl')
        p('posix(F_WRLCK, 0, 1)')
        other('posix(F_WRLCK, 1, 1)')
        p.start('posix(F_WRLCK, 1, 1, wait=True)')
        waiting('locks/dl', 1)
        eq(other('posix(F_WRLCK, 0, 1, wait=True)', 5), 'EDEADLK',
            'L3: AB/BA by fcntl over %s is EDEADLK' % where)
        other('posix(F_UNLCK)')
        eq(p.wait(5), None, 'L3: ... and the other goes on')
        p('posix(F_UNLCK)')
    for actor in (p, q, r):
        actor('a = opened("locks/dla")\nb = opened("locks/dlb")\n' +
            'c = opened("locks/dlc")')
    p('posix(F_WRLCK, 0, 1, a)')
    q('posix(F_WRLCK, 0, 1, b)')
    r('posix(F_WRLCK, 0, 1, c)')
    p.start('posix(F_WRLCK, 0, 1, b, wait=True)')
    waiting('locks/dlb', 1)
    q.start('posix(F_WRLCK, 0, 1, c, wait=True)')
    waiting('locks/dlc', 1)
    eq(r('posix(F_WRLCK, 0, 1, a, wait=True)', 5), 'EDEADLK',
        'L3: so is a cycle over three hosts and three files')
    end_all()


@rounds(restore)
def test_kills():
    """Release after kill -9 of the holder."""
    for kind, take, how in (
            ('flock', 'flock(fd, LOCK_EX)', 'os.O_RDWR | os.O_CREAT'),
            ('flock, read-only', 'flock(fd, LOCK_EX)', 'os.O_RDONLY'),
            ('fcntl', 'posix(F_WRLCK, wait=True)', 'os.O_RDWR'),
            ('fcntl, read-only', 'posix(F_RDLCK, wait=True)', 'os.O_RDONLY'),
            ('OFD', 'ofd(F_WRLCK, wait=True)', 'os.O_RDWR')):
        next_take = take.replace('RDLCK', 'WRLCK')
        os.close(os.open(HOST[1] + '/locks/kill', os.O_CREAT | os.O_RDWR))
        times, waiter = [], Actor(HOST[2])
        until(lambda: os.path.exists(HOST[2] + '/locks/kill'))
        waiter.open('locks/kill', 'os.O_RDWR')
        for _ in range(KILLS):
            holder = Actor(HOST[1])
            holder.open('locks/kill', how)
            holder(take)
            waiter.start(next_take)
            waiting('locks/kill', 1)
            watch = Watch()
            holder.kill()
            got = waiter.wait(5)
            times.append(watch.ms())
            holder.end()
            if got is not None:
                break
            waiter('flock(fd, LOCK_UN)' if 'flock' in take else
                next_take.replace('WRLCK', 'UNLCK'))
        times.sort()
        # One late of twenty, if the machine had other things to do.
        in_time = times[len(times) * 19 // 20 - 1] < RELEASE_MS and times[-1] < 2000
        ok(got is None and (in_time or not DEADLINES),
            'L3: %d holders of a lock by %s killed, free in %d ms at '
            'most (median %d)' % (len(times), kind, times[-1],
            times[len(times) // 2]), got, times)
        end_all()


@rounds(restore)
def test_inherited():
    """A POSIX lock is its process's, not its child's."""
    for how, kind in (('os.O_RDWR', 'F_WRLCK'), ('os.O_RDONLY', 'F_RDLCK')):
        os.close(os.open(HOST[1] + '/locks/inh', os.O_CREAT | os.O_RDWR))
        p, q = Actor(HOST[1]), Actor(HOST[2])
        until(lambda: os.path.exists(HOST[2] + '/locks/inh'))
        p.open('locks/inh', how)
        q.open('locks/inh', 'os.O_RDWR')
        p('posix(%s)' % kind)
        p('os.pread(fd, 1, 0).decode()')
        pid = p('child()')
        q.start('posix(F_WRLCK, wait=True)')
        waiting('locks/inh', 1)
        watch = Watch()
        p.kill()
        eq(q.wait(3), None, 'L3: fcntl through %s: free when its process '
            'dies, whoever inherited the descriptor' % how)
        watch.within(RELEASE_MS, 'L3: ... in 0.2 s')
        os.kill(pid, signal.SIGKILL)
        end_all()


@rounds(restore)
def test_token():
    last, p, q = 0, Actor(HOST[1]), Actor(HOST[2])
    seen = []
    for actor in (p, q, p, q):
        actor.open('locks/tok')
        actor('flock(fd, LOCK_EX)')
        seen.append(token(1 if actor is p else 2, 'locks/tok'))
        actor('os.close(fd)')
    ok(all(isinstance(t, int) for t in seen) and seen == sorted(set(seen)),
        'L5: gov.token grows with each grant', seen)
    done = subprocess.run([GOV, 'lock', HOST[3] + '/locks/tok', '--', 'sh',
        '-c', 'echo $GOV_TOKEN'], stdout=subprocess.PIPE)
    eq(done.stdout.decode().strip(), str(token(3, 'locks/tok')),
        'L5: gov lock tells its command, in GOV_TOKEN')
    ok(token(3, 'locks/tok') > seen[-1], 'L5: ... a greater one')
    end_all()


@rounds(restore)
def test_guard():
    p, q = Actor(HOST[1]), Actor(HOST[2])
    os.makedirs(HOST[1] + '/config/guarded', exist_ok=True)
    try:
        os.close(os.open(HOST[1] + '/locks/guard', os.O_CREAT | os.O_RDWR))
        os.setxattr(HOST[1] + '/config/guarded', 'gov.guard', b'/locks/guard')
    except OSError as e:
        ok(False, 'L5: gov.guard can be set', e)
        return
    write = 'f = opened("config/guarded/f", os.O_WRONLY | os.O_CREAT)\n' + \
        'os.write(f, b"x")\nos.fsync(f)'
    until(lambda: os.path.isdir(HOST[2] + '/config/guarded'))
    p.open('locks/guard')
    p('flock(fd, LOCK_EX)')
    eq(p(write), None, 'L5: who holds the guard may write')
    until(lambda: os.path.exists(HOST[2] + '/config/guarded/f'))
    eq(q(write), 'ESTALE', 'L5: others are refused: ESTALE')
    eq(q('os.unlink("config/guarded/f")'), 'ESTALE', 'L5: ... removal, too')
    p('flock(fd, LOCK_UN)')
    eq(p(write), 'ESTALE', 'L5: so is who gave it back')
    q.open('locks/guard')
    q('flock(fd, LOCK_EX)')
    eq(q(write), None, 'L5: and the next holder may')
    end_all()


@rounds(restore)
def test_leader_dies():
    leader = int(cluster('leader'))
    one, two = (i for i in (1, 2, 3) if i != leader)
    name, log = 'locks/ldr', fresh('ldr')
    holder = Actor(HOST[one])
    actors = [Actor(HOST[i]) for i in (two, one, two)]
    for actor in [holder] + actors:
        actor.open(name)
    holder('flock(fd, LOCK_EX)')
    for n, actor in enumerate(actors):
        actor.start('(flock(fd, LOCK_EX), note(%r, "%d"), '
            'flock(fd, LOCK_UN))[0]' % (log, n))
        waiting(name, n + 1, one)
    cluster('kill', str(leader))
    holder('flock(fd, LOCK_UN)')
    eq([a.wait(20) for a in actors], [None] * 3,
        'L2: who waited when the leader died is granted by the next')
    eq(read(log).split(), list('012'), 'L2: ... in the same order')
    cluster('start', str(leader))
    cluster('ready', '30')
    end_all()


@rounds(restore)
def test_deploy():
    times = sorted(deploy(fresh('deploy')) for _ in range(3))
    ok(0 <= times[1] <= 50, 'B enters after A leaves: %d ms' % times[1],
        times)


def deploy(log):
    env = dict(os.environ, A=HOST[1], LOG=log, PACE=TMP + '/pace')
    one = spawn(['sh', '-c', 'flock $A/locks/deploy sh -c '
        '"echo A in >> $LOG; until [ -e $LOG.seen ]; do sleep 0.05; done; '
        'cat $PACE > $LOG.out"'], env=env)
    ok(until(lambda: os.path.exists(log)), 'A is in')
    two = spawn(['flock', '-w', '60', HOST[2] + '/locks/deploy',
        'cat', TMP + '/pace'], stdout=subprocess.PIPE)
    ok(waiting('locks/deploy', 1, 3), 'C shows who waits')
    rows = locks(3, 'locks/deploy')
    eq([(s, r['host'], r['comm']) for s, r in rows],
        [('held', 'h1', 'flock'), ('waits', 'h2', 'flock')],
        '... and who holds')
    eq(subprocess.run(['flock', '-n', HOST[2] + '/locks/deploy',
        'true']).returncode, 1, 'flock -n is 1 while it is held')
    third = spawn(['flock', HOST[3] + '/locks/deploy', 'true'])
    waiting('locks/deploy', 2, 3)
    watch = Watch()
    third.send_signal(signal.SIGINT)
    third.wait(60)
    watch.within(300, 'Ctrl-C ends a wait at once')
    os.close(os.open(log + '.seen', os.O_CREAT))
    entered = int(two.communicate(timeout=60)[0])
    one.wait(60)
    return entered - int(read(log + '.out'))


run_tests(globals(), 800, end_all)
print('done', flush=True)
