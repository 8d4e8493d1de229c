"""The rounds of counter.t.

Each way of locking has one counter, and one server on each host, which never reopens its files.  A
counter is the list of its increments' numbers, so that a loss cannot hide a duplicate.

In a round, a fault meets one host's saves, while the other hosts wait for the locks.  They then
save, and so does that host.  Any call may fail, as on a slow machine; the server then starts again.
"""
import contextlib
import itertools
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

from actors import (CLUSTER, GOV, HOST, Actor, cluster, fault, health, need, others, read,
                    run_tests, synced, until)

DIRECTORY = 'config/counters'
LOCKS = {'flock': 'flock(fd, {})', 'lockf': 'lockf(fd, {})', 'lock file': 'flock(lock, {})'}
NUMBERS = itertools.count()
INVALID = float('nan')  # Python reads it, and the validator rejects it


class Counter:
    def __init__(self, way):
        self.way, self.path = way, f'{DIRECTORY}/{way}.json'
        self.acknowledged, self.undecided, self.violations = set(), set(), []

    def judge(self, text, reader):
        """Returns the increments in that content."""
        numbers = json.loads(text or '[]')
        found = {'lacks acknowledged increments': self.acknowledged - set(numbers),
                 'has refused increments': set(numbers) - self.acknowledged - self.undecided,
                 'has increments twice': {n for n in numbers if numbers.count(n) > 1}}
        self.violations += [f'{self.way}: {reader} reads {text!r}, which {what}: {which}'
                            for what, which in found.items() if which]
        return numbers


class Server:
    def __init__(self, host, counter):
        self.host, self.counter, self.actor = host, counter, Actor(HOST[host])
        self.unsynced = set()  # saves that the next successful fsync acknowledges
        self.calls, self.number, self.error = [], None, None
        self.insist(f'fd = opened({counter.path!r}, os.O_RDWR)')
        self.insist("lock = opened('config/lock', os.O_RDONLY)")

    def insist(self, call):
        assert until(lambda: self.actor(call) is None, 20), f'{call} keeps failing'

    def lock(self, how):
        return self.actor(LOCKS[self.counter.way].format(how), 60) is None

    def call(self, text):
        """A call on the counter.  Returns its value in a list, or None after an error."""
        result = self.actor(f'[{text}]')
        if isinstance(result, list):
            return result
        self.error, self.calls = result, []
        if self.unsynced - {self.number}:  # the error may be that of an earlier save
            self.counter.undecided.add(self.number)
        self.unsynced.clear()
        return None

    def begin(self, n_calls, number=None):
        """Locks, reads, and makes the first calls of a save.  After a failure, it unlocks."""
        self.error, self.number = None, number or next(NUMBERS)
        content = self.lock('LOCK_EX') and self.call('os.pread(fd, 1 << 16, 0).decode()')
        if content:
            text = json.dumps(self.counter.judge(content[0], f'host {self.host}') + [self.number])
            self.calls = ['os.ftruncate(fd, 0)', f'os.pwrite(fd, {text.encode()}, 0)']
            if all(self.call(self.calls.pop(0)) for _ in range(n_calls)):
                return True
        self.lock('LOCK_UN')
        return False

    def finish(self, syncs=True):
        """Returns whether each call on the counter has succeeded."""
        while self.calls:
            self.call(self.calls.pop(0))
        is_written = self.error is None
        if is_written:
            self.unsynced.add(self.number)
        if is_written and syncs and self.call('os.fsync(fd)'):
            self.counter.acknowledged |= self.unsynced
            self.unsynced.clear()
        if is_written and self.error != 'EINVAL':  # after an outage, the unlock may still commit
            self.counter.undecided.add(self.number)
        if not self.lock('LOCK_UN') and self.counter.way != 'lock file':
            self.unsynced.clear()  # the counter's descriptor has reported their loss
        return self.error is None

    def repeat(self, attempt):
        if not until(lambda: self.counter.violations or attempt(), 20):
            self.counter.violations.append(f'{self.counter.way}: host {self.host} does not '
                                           f'recover from {self.error}')

    def increment(self):
        self.repeat(lambda: self.begin(0) and self.finish())


def insist(*command):
    """Repeats a command that has timed out.  A thaw may have been applied nevertheless."""
    def succeeds():
        done = subprocess.run(command, capture_output=True)
        return done.returncode == 0 or b'not frozen' in done.stderr

    assert until(succeeds, 20), command


def reload(host):
    insist(*CLUSTER, 'restart', str(host))


@contextlib.contextmanager
def nothing(host):
    yield


@contextlib.contextmanager
def reloaded(host):
    reload(host)
    yield


@contextlib.contextmanager
def frozen(host):
    path = f'{HOST[host]}/{DIRECTORY}'
    insist(GOV, 'freeze', '-m', 'test', path)
    yield
    insist(GOV, 'thaw', path)


@contextlib.contextmanager
def dropping(host, *directions):
    for direction in directions:
        fault(host, f'net_drop_{direction}', -1)
    yield
    for direction in directions:
        fault(host, f'net_drop_{direction}', 0)


def commit_lost(host):
    return dropping(host, 'in', 'out')


def reply_lost(host):
    return dropping(host, 'in')


@contextlib.contextmanager
def without_quorum(host):
    with commit_lost(host):
        assert until(lambda: health(host) == 'readonly', 20)
        yield


TRUNCATED, WRITTEN = 1, 2
# Description, the calls before the fault, the fault, and options of run_round().
ROUNDS = [
    ('a rejection', WRITTEN, nothing, {'number': INVALID, 'must_fail': True}),
    ('a rejection, then a reload', WRITTEN, nothing,
     {'number': INVALID, 'must_fail': True, 'reloads': True}),
    ('a rejection at the unlock', WRITTEN, nothing, {'number': INVALID, 'syncs': False}),
    ('a freeze before the write', TRUNCATED, frozen, {'must_fail': True}),
    ('a freeze before the fsync', WRITTEN, frozen, {}),
    ('a freeze before the unlock, then a reload', WRITTEN, frozen,
     {'syncs': False, 'reloads': True}),
    ('a reload before the write', TRUNCATED, reloaded, {}),
    ('a reload before the fsync', WRITTEN, reloaded, {}),
    ('an outage before the write', TRUNCATED, without_quorum, {'must_fail': True}),
    ('an outage before the fsync', WRITTEN, without_quorum, {}),
    ('a lost reply to the fsync, then a reload', WRITTEN, reply_lost, {'reloads': True}),
    ('a lost commit at the unlock', WRITTEN, commit_lost, {'syncs': False}),
]


def run_round(servers, host, n_calls, disturbed, number=None, syncs=True, must_fail=False,
              reloads=False):
    victims = [server for server in servers if server.host == host]
    with ThreadPoolExecutor(len(servers)) as pool:
        for server in victims:
            server.repeat(lambda server=server: server.begin(n_calls, number))
        waiters = pool.map(Server.increment, (s for s in servers if s not in victims))
        with disturbed(host):
            results = list(pool.map(lambda server: server.finish(syncs), victims))
        assert not (must_fail and any(results)), f'the fault has missed a save: {results}'
        list(waiters)
        if reloads:
            reload(host)
        list(pool.map(Server.increment, victims))


def test_counters():
    counters = [Counter(way) for way in LOCKS]
    insist('mkdir', '-p', f'{HOST[1]}/{DIRECTORY}')
    for path in 'config/lock', *(counter.path for counter in counters):
        insist('sh', '-c', 'echo [] > "$0" && sync "$0"', f'{HOST[1]}/{path}')
    insist(GOV, 'attr', f'{HOST[1]}/{DIRECTORY}', 'gov.check', 'json')
    for host in 1, 2, 3:
        synced(host)
    servers = [Server(host, counter) for host in (1, 2, 3) for counter in counters]

    for n, (text, n_calls, disturbed, options) in enumerate(ROUNDS):
        # The followers take turns; an outage of the leader would add an election.
        host = others(int(until(lambda: cluster('leader'), 20)))[n % 2]
        run_round(servers, host, n_calls, disturbed, **options)
        for reader in 1, 2, 3:
            synced(reader)
            for counter in counters:
                counter.judge(read(f'{HOST[reader]}/{counter.path}'), f'finally, host {reader}')
        violations = [violation for counter in counters for violation in counter.violations]
        need(not violations, f'O3, O5, F2, F11, L8: after {text}, each acknowledged increment '
             'counts once, and each descriptor works', *violations)


run_tests(globals(), 3000)
print('done')
