"""zookeeper_faults.py: clients that keep their sessions from door to door, and a judge.

Some write, swap and read one node; the others take turns at being the leader, by an
ephemeral node, or send many writes at once.  SEED repeats the faults.
"""
import os
import random
import signal
import subprocess
import sys
import threading
import time

import zk
from zk import EPHEMERAL, Client, Expired, Refused

sys.path.append(os.environ['GOV_SRC'] + '/tests/soak')
import linear  # noqa: E402

DOORS, DIR = os.environ['DOORS'].split(), os.environ['DIR']
SEED = int(os.environ.get('SEED', os.environ['GOV_SEED']))
TIMEOUT = 1.5
now = time.monotonic
over = threading.Event()
ops, terms, wrong, told = [], [], [], []


def check(text, good, more=''):
    print('%d\t%s' % (not good, text))
    if not good:
        print('#\tSEED=%d: %s' % (SEED, str(more).replace('\n', '\n#\t')))


class Session:
    """As a library keeps one.  It is believed in for two thirds of its timeout."""

    def __init__(self, name):
        self.name, self.random = name, random.Random('%d %s' % (SEED, name))
        self.c, self.connected, self.believed, self.number = None, False, 0.0, 0

    def do(self, call):
        """OSError: nobody knows what has come of it."""
        try:
            if not self.connected:
                self.connect()
            asked = now()
            try:
                return call(self.c)
            except OSError:
                asked = 0
                raise
            finally:
                self.believed = max(self.believed, asked + 2 * TIMEOUT / 3)
        except OSError:
            if self.connected:
                self.c.drop()
            self.connected = False
            time.sleep(0.02)
            raise

    def connect(self):
        try:
            self.c = Client(self.random.choice(DOORS), int(1000 * TIMEOUT), of=self.c, patience=2)
        except Expired:
            if now() < self.believed:
                wrong.append('%s has lost its session %.2f s early' % (
                    self.name, self.believed - now()))
            self.c = None
            self.number += 1
            raise ConnectionResetError
        self.connected = True


def use_register(s):
    n = 0
    while not over.is_set():
        n += 1
        f, mine, call = s.random.choice(('read', 'write', 'swap')), '%s.%d' % (s.name, n), now()
        sent = []

        def run(c):
            if f == 'write':
                sent.append(mine)
                c.set('/register', mine)
                return mine
            c.sync()
            data, stat = c.get('/register')
            if f == 'read':
                return data.decode()
            sent.append((data.decode(), mine))
            c.set('/register', mine, stat.version)
            return sent[0]
        try:
            value = s.do(run)
            ops.append(linear.Op(s.name, 0, call, now(), f, value))
        except Refused as e:
            assert e.args == ('bad version',), e
        except OSError:
            ops.extend(linear.Op(s.name, 0, call, linear.NEVER, f, v) for v in sent)
        time.sleep(0.02)


def pipeline(s):
    def run(c):
        told.append(0)
        for i in range(20):
            c.ask(1, '/runs/%d.%d' % (len(told) - 1, i), b'x', zk.OPEN, 0)
        for _ in range(20):
            c.answer()
            told[-1] += 1
    while not over.is_set():
        try:
            s.do(run)
            time.sleep(0.1)
        except OSError:
            pass


def runs_out_of_order():
    """Of each there is a beginning, with all that was answered."""
    assert until(lambda: zk.word(DOORS[0], 'isro') == 'rw')
    c = Client(DOORS[0])
    for n, n_told in enumerate(told):
        made = [c.exists('/runs/%d.%d' % (n, i)) for i in range(20)]
        zxids = [stat.czxid for stat in made if stat is not None]
        if None in made[:max(n_told, len(zxids))] or zxids != sorted(set(zxids)):
            yield n, n_told, made


def owns(c):
    try:
        c.create('/leader', mode=EPHEMERAL)
    except Refused as e:
        assert e.args == ('exists',), e
        stat = c.exists('/leader')
        return stat is not None and stat.owner == c.session
    return True


def lead(s):
    """A term lasts as long as its session is believed in, or until it is given up."""
    while not over.is_set():
        try:
            if not s.do(owns):
                time.sleep(0.03)
                continue
        except OSError:
            continue
        began, number, stays = now(), s.number, s.random.choice((0.1, 3))
        believed = s.believed
        while now() < min(began + stays, believed) and not over.is_set():
            try:
                s.do(Client.ping)
            except OSError:
                continue
            if s.number == number:
                believed = s.believed
            time.sleep(0.1)
        terms.append((began, min(now(), believed), s.name))
        try:
            s.do(lambda c: s.number == number and c.delete('/leader'))
        except (OSError, Refused):
            pass


def cluster(*args):
    return subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, *map(str, args)],
                          check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def door_pid(host):
    with open('%s/%d/doors.pid' % (DIR, host)) as f:
        return int(f.read())


def cut_off(host, value):
    for point in 'net_drop_in', 'net_drop_out':
        subprocess.run([os.environ['GOV'], 'debug', 'fault', '--state',
                        '%s/%d/state' % (DIR, host), '--', point, str(value)], check=True,
                       stdout=subprocess.DEVNULL)


def stop(pid):
    os.kill(pid, signal.SIGSTOP)
    time.sleep(2 * TIMEOUT)
    os.kill(pid, signal.SIGCONT)


def kill(host):
    cluster('kill', host)
    time.sleep(0.5)
    cluster('start', host)


def cut(host):
    cut_off(host, -1)
    time.sleep(2 * TIMEOUT)
    cut_off(host, 0)


def kill_door(host):
    os.kill(door_pid(host), signal.SIGKILL)
    time.sleep(0.3)
    cluster('zookeeper')


FAULTS = [kill, cut, kill_door, lambda host: stop(int(cluster('pid', host))),
          lambda host: stop(door_pid(host)), lambda host: cluster('restart', host)]


def until(condition):
    end = now() + 90
    while now() < end:
        try:
            if condition():
                return True
        except OSError:
            pass
        time.sleep(0.05)
    return False


def guarded(run, s):
    try:
        run(s)
    except Exception as e:
        wrong.append('%s: %r' % (s.name, e))


def under_faults():
    r, n = random.Random(SEED), 0
    end = now() + 3 * int(os.environ['HABIT_SECONDS'])
    threads = [threading.Thread(target=guarded, args=(use_register, Session('r%d' % i)))
               for i in range(3)]
    threads += [threading.Thread(target=guarded, args=(lead, Session('l%d' % i)))
                for i in range(3)]
    threads.append(threading.Thread(target=guarded, args=(pipeline, Session('p'))))
    for thread in threads:
        thread.start()
    try:
        while n < len(FAULTS) or now() < end:
            FAULTS[n % len(FAULTS)](r.choice((int(cluster('leader')), r.randint(1, 3))))
            n, done = n + 1, len(ops)
            until(lambda: len(ops) > done + 20)
    finally:
        over.set()
    for thread in threads:
        thread.join()
    print('#\t%d faults, %d operations, %d terms' % (n, len(ops), len(terms)))
    try:
        why = linear.explain(ops, linear.register, '')
        check('Z1: what clients were told has one order', why is None and len(ops) > 20, why)
    except linear.Undecided:
        print('#\tSEED=%d: undecided' % SEED)
    broken = next(runs_out_of_order(), None)
    check('Z1: writes sent at once are done in their order', 20 in told and not broken, broken)
    terms.sort()
    both = [(a, b) for i, a in enumerate(terms) for b in terms[i + 1:] if b[0] < min(a[1], b[1])]
    check('Z4: no two believe that they have an ephemeral node', terms and not both, both[:1])
    check('Z1, Z4: no zxid goes back, and no session ends before its time', not wrong, wrong)


def alone():
    """Host 3, while the others go on."""
    assert until(lambda: all(zk.word(door, 'isro') == 'rw' for door in DOORS))
    c = Client(DOORS[2], int(1000 * TIMEOUT))
    c.create('/held', mode=EPHEMERAL)
    cut_off(3, -1)
    cut_at, answered = now(), 0.0
    try:
        while True:
            asked = now()
            c.ping()
            answered = asked
            time.sleep(0.02)
    except OSError:
        check('Z4: on a host that is cut off no ping is answered after a third of the timeout',
              answered < cut_at + TIMEOUT / 3, answered - cut_at)
    check('Z5: which then says that it is read-only',
          until(lambda: zk.word(DOORS[2], 'isro') == 'ro'))
    try:
        check('and takes no client that wants to write', not Client(DOORS[2]))
    except OSError:
        check('and takes no client that wants to write', True)
    reader = Client(DOORS[2], read_only=True)
    try:
        reader.set('/register', b'')
    except Refused as e:
        check('one that wants to read is told so, and reads',
              reader.read_only and e.args == ('read-only',) and reader.exists('/held'))
    check('the others see its session end',
          until(lambda: Client(DOORS[0], 1500).exists('/held') is None))
    cut_off(3, 0)
    check('readers are sent away when it can write again',
          until(lambda: reader.socket.recv(1) == b''))


assert until(lambda: Client(DOORS[0]).create('/register'))
Client(DOORS[0]).create('/runs')
under_faults()
alone()
print('done\t')
