"""faults.py: what happens to hosts meanwhile.

A seed draws a schedule: what, when, for how long, to whom.  Each fault says whether
it has really happened, by what it left: a process that is gone, packets dropped.
"""
import json
import os
import random
import re
import select
import signal
import socket
import subprocess
import tempfile
import threading
import time
from contextlib import contextmanager, suppress
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Tuple

import habits
from client import Cells

GOV = os.environ.get('GOV', 'gov')
LARGE_FILES = 1200
VICTIM_LOCK = '/config/victim.lock'
LOCK_BOUND = 25  # seconds: several session TTLs, but less than the watchdog's limit


class Cluster:
    """That of examples/cluster, on a network of tests/net.sh."""

    def __init__(self, directory: str, n: int, life: Cells) -> None:
        self.directory, self.life = directory, life
        self.hosts = list(range(1, n + 1))
        self.busy = {host: threading.Lock() for host in self.hosts}
        self.script = os.environ['GOV_SRC'] + '/examples/cluster'
        self.tables = 0
        self.guest, self.disk, self.moves = (threading.Lock() for _ in range(3))
        self.complaints: List[Tuple[int, str]] = []  # programs', by host
        self.blocked: List[str] = []  # locks that a sick host has kept

    def run(self, *args: object) -> str:
        return subprocess.run([self.script, self.directory] + [str(a)
            for a in args], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            universal_newlines=True).stdout.strip()

    def mount(self, host: int) -> str:
        return '%s/%d/gov' % (self.directory, host)

    def state(self, host: int) -> str:
        return '%s/%d/state' % (self.directory, host)

    def pid(self, host: int) -> int:
        """0: it doesn't run."""
        at = '%s/%d/' % (self.directory, host)
        try:
            with open(at + 'pid') as f:
                pid = int(f.read())
            with open('/proc/%d/cmdline' % pid) as f:
                return pid if at + 'govfs.conf' in f.read().split('\0') else 0
        except (OSError, ValueError):
            return 0

    def ask(self, host: int, **request: object) -> Dict[str, Any]:
        """As gov(1) does, which takes seconds to start on a busy machine."""
        answer = b''
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(5)
            try:
                s.connect(self.state(host) + '/control')
                s.sendall(json.dumps(request).encode() + b'\n')
                while not answer.endswith(b'\n'):
                    answer += s.recv(65536) or b'{}\n'
                return dict(json.loads(answer))
            except (OSError, ValueError):
                return {}

    def leader(self) -> int:
        """Of the newest term, should an old one not know yet; 0: nobody leads."""
        told = [(self.ask(host, request='status'), host) for host in self.hosts]
        return max([(int(status['term']), host) for status, host in told
            if status.get('role') == 'leader'], default=(0, 0))[1]

    def point(self, host: int, name: str, value: int) -> bool:
        """A fault point of the daemon."""
        return bool(self.ask(host, request='fault', name=name,
            value=value).get('ok'))

    def start(self, host: int, whole: Callable[[], bool] = lambda: True) -> None:
        """Until it is whole its mount is none that a client may judge."""
        self.run('start', host)
        self.plant(host)
        until = time.monotonic() + 60
        while not whole() and time.monotonic() < until:
            time.sleep(0.1)
        self.life[host] += 1

    def plant(self, host: int) -> None:
        """A fault that the clients are to find; see guards.t."""
        for planted in os.environ.get('SOAK_PLANT', '').split():
            name, value = planted.split('=')
            self.point(host, name, int(value, 0))

    def renew(self) -> None:
        """Another cluster, where this one hangs."""
        for host in self.hosts:
            subprocess.run(['umount', '-f', '%s/%d/gov' % (self.directory, host)],
                stderr=subprocess.DEVNULL, timeout=30)
            self.inside(host, 'ip', 'address', 'flush', 'dev', 'eth0')
            self.inside(host, 'ip', 'address', 'add', '10.7.7.%d/24' % host, 'dev',
                'eth0')
        self.run('down')
        subprocess.run(['rm', '-rf', '--one-file-system', self.directory], check=True)
        self.run('up', len(self.hosts))

    def revive(self) -> List[str]:
        """What those said last who have ended by themselves."""
        last = []
        for host in self.hosts:
            if self.pid(host) == 0:
                with open('%s/%d/log' % (self.directory, host)) as f:
                    last.append('host %d has ended: %s' % (host,
                        f.read().strip().split('\n')[-1]))
                self.life[host] += 1
                self.start(host)
        return last

    def inside(self, host: int, *args: str) -> str:
        """A command where that host has its network."""
        return subprocess.run(['ip', 'netns', 'exec', '%s-%d' % (
            os.environ['NET'], host)] + list(args), stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, universal_newlines=True).stdout


class Fault(NamedTuple):
    """One line of the schedule."""
    at: float       # seconds from the begin of the round
    seconds: float
    name: str
    whom: str       # leader, all, or numbers of hosts
    chance: float   # for what else the fault has to draw

    def __str__(self) -> str:
        return '%.1f s: %s of %s for %.1f s' % (self.at, self.name, self.whom,
            self.seconds)


# ---- processes: one such thing at a time happens to a host ----

def killed(c: Cluster, host: int, f: Fault) -> bool:
    c.life[host] += 1
    c.run('kill', host)
    happened = c.pid(host) == 0
    time.sleep(f.seconds)
    c.start(host)
    return happened


def crashed(c: Cluster, host: int, f: Fault) -> bool:
    """While it applies an entry."""
    pid = c.pid(host)
    c.point(host, 'apply_crash', 1 + int(f.chance * 20))
    end = time.monotonic() + f.seconds + 2
    while os.path.exists('/proc/%d/exe' % pid) and time.monotonic() < end:
        time.sleep(0.05)
    if c.pid(host) != 0:
        c.point(host, 'apply_crash', 0)
    if c.pid(host) != 0:  # that may have come too late
        return False
    c.life[host] += 1
    c.start(host)
    return True


def hears(c: Cluster, host: int) -> bool:
    try:
        os.getxattr('%s/%d/gov' % (c.directory, host), 'gov.sync')
    except OSError:
        return False
    return True


def forgetful(c: Cluster, host: int, f: Fault) -> bool:
    """Its store is built anew from the log, which may not know yet that its end is
    committed (O2): the others do."""
    c.life[host] += 1
    c.run('kill', host)
    subprocess.run(['rm', '-rf', c.state(host) + '/store'], check=True)
    time.sleep(f.seconds)
    c.start(host, lambda: hears(c, host))
    return True


def checkpoints(c: Cluster, hosts: List[int], seconds: float) -> bool:
    """When a host has two, its log begins behind the older one."""
    made = 0
    for host in hosts * 2:
        made += subprocess.run([GOV, 'checkpoint', '--state', c.state(host)],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
            ).returncode == 0
        time.sleep(seconds / 2 / len(hosts))
    return made == 2 * len(hosts)


def checkpointed(c: Cluster, host: int, f: Fault) -> bool:
    return checkpoints(c, [host], f.seconds)


def behind(c: Cluster, host: int, f: Fault) -> bool:
    """It is away until nobody's log has what it lacks."""
    c.life[host] += 1
    c.run('kill', host)
    happened = checkpoints(c, [h for h in c.hosts if h != host], f.seconds)
    c.start(host)
    return happened


def stopped(c: Cluster, host: int, f: Fault) -> bool:
    """Signal 19: it goes on as if no time had passed."""
    pid = c.pid(host)
    if pid == 0:
        return False
    os.kill(pid, signal.SIGSTOP)
    time.sleep(f.seconds)
    with open('/proc/%d/stat' % pid) as file:
        happened = ' T ' in file.read()
    os.kill(pid, signal.SIGCONT)
    return happened


def replaced(c: Cluster, host: int, f: Fault) -> bool:
    """Another daemon takes its place under the mount; a leader hands over."""
    was = c.pid(host)
    c.run('restart', host)
    c.plant(host)
    return c.pid(host) == was != 0


def off(c: Cluster, host: int) -> bool:
    """As a machine is shut down: a leader hands over, sessions end."""
    pid = c.pid(host)
    if pid == 0:
        return False
    c.life[host] += 1
    os.kill(pid, signal.SIGTERM)
    until = time.monotonic() + 60
    while c.pid(host) == pid and time.monotonic() < until:
        time.sleep(0.05)
    return c.pid(host) == 0


def started(c: Cluster, host: int, f: Fault) -> bool:
    happened = off(c, host)
    time.sleep(f.seconds)
    c.start(host)
    return happened


def moved(c: Cluster, host: int, f: Fault) -> bool:
    """To its other address, as govfs.conf(5) says: the next one may when all know it."""
    with c.moves:
        return moves(c, host, f)


def moves(c: Cluster, host: int, f: Fault) -> bool:
    happened = off(c, host)
    conf = '%s/%d/govfs.conf' % (c.directory, host)
    with open(conf) as file:
        text = file.read()
    old, new = ('10.7.7.%d' % (host + far) for far in
        ((0, 100) if '10.7.7.%d:' % host in text else (100, 0)))
    c.inside(host, 'ip', 'address', 'del', old + '/24', 'dev', 'eth0')
    c.inside(host, 'ip', 'address', 'add', new + '/24', 'dev', 'eth0')
    with open(conf, 'w') as file:
        file.write(text.replace(old + ':', new + ':'))
    time.sleep(f.seconds)
    c.start(host, lambda: hears(c, host))
    until = time.monotonic() + 60
    while not all(finds(c, other, new) for other in c.hosts) and \
            time.monotonic() < until:
        time.sleep(0.2)
        if c.ask(host, request='status').get('voters') == 1:
            tell_observers(c, host, new)
    return happened and hears(c, host)


def tell_observers(c: Cluster, host: int, address: str) -> None:
    """The only voter has moved: they have nobody to hear that from, but the operator."""
    with open('%s/%d/govfs.conf' % (c.directory, host)) as file:
        places = re.findall(re.escape(address) + r':\d+', file.read())
    for other in c.hosts:
        if c.ask(other, request='status').get('role') == 'observer':
            subprocess.run([GOV, 'member', 'move', 'h%d' % host, places[0], '--state',
                c.state(other)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def finds(c: Cluster, by: int, address: str) -> bool:
    return address + ':' in subprocess.run([GOV, 'members', '--state', c.state(by)],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, universal_newlines=True
        ).stdout


# ---- the cluster's hosts ----

def leads(c: Cluster, host: int, f: Fault) -> bool:
    """It is told to, while another does."""
    if c.leader() == host:
        return False
    done = subprocess.run([GOV, 'transfer', 'h%d' % host, '--state', c.state(host)],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    time.sleep(f.seconds)
    return done.returncode == 0


def joined(c: Cluster, host: int, f: Fault) -> bool:
    """One more, which may vote or observes, is told of all, and leaves."""
    if not c.guest.acquire(blocking=False):
        return False
    try:
        new = len(c.hosts) + 1
        if c.run('add', *['observer'][:int(f.chance * 2)]) != str(new):
            return False
        time.sleep(f.seconds)
        return os.path.exists('%s/%d/gov/config' % (c.directory, new))
    finally:
        see_off(c, new)
        c.guest.release()


def see_off(c: Cluster, guest: int) -> None:
    """A join that has failed may have made a member all the same.  If that one stayed, the
    [members] of a host that loses its disk would not be all."""
    def is_member() -> bool:
        told = subprocess.run([GOV, 'members', '--state', c.state(c.leader() or 1)],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, universal_newlines=True)
        return told.returncode != 0 or '\nh%d ' % guest in '\n' + told.stdout

    at, until = '%s/%d' % (c.directory, guest), time.monotonic() + 60
    while (c.pid(guest) != 0 or is_member()) and time.monotonic() < until:
        os.makedirs(at + '/state', exist_ok=True)  # by that it is known as a host
        c.run('remove', guest)
    if c.pid(guest) != 0 or time.monotonic() >= until:
        c.complaints.append((guest, 'has joined, and is still there after a minute'))
    else:
        subprocess.run(['rm', '-rf', '--one-file-system', at], check=True)


def parted(c: Cluster, host: int, f: Fault) -> bool:
    """It observes for a time, under its mount."""
    with c.disk:
        return observes(c, host, f)


def observes(c: Cluster, host: int, f: Fault) -> bool:
    def part(verb: str) -> bool:
        return subprocess.run([GOV, 'member', verb, 'h%d' % host, '--state',
            c.state(host)], stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL).returncode == 0

    # What has failed may happen all the same: later rounds shall have their voters.
    happened, end = False, time.monotonic() + (f.seconds + 2 if part('demote') else 0)
    while not happened and time.monotonic() < end:
        happened = c.ask(host, request='status').get('role') == 'observer'
        time.sleep(0.05)
    c.plant(host)
    until = time.monotonic() + 60
    while not part('promote') and time.monotonic() < until:
        time.sleep(0.2)
    return happened


def diskless(c: Cluster, host: int, f: Fault) -> bool:
    """All that it had is lost.  One at a time, while all others vote: the disks of a
    majority must survive."""
    with c.disk:
        other = next(h for h in c.hosts if h != host)
        status = c.ask(other, request='status')
        if not status.get('voters') == status.get('alive') == len(c.hosts):
            return False
        c.life[host] += 1
        c.run('kill', host)
        subprocess.run(['find', c.state(host), '-mindepth', '1', '-delete'], check=True)
        time.sleep(f.seconds)
        subprocess.run([GOV, 'init', '-c', '%s/%d/govfs.conf' % (c.directory, host),
            '--state', c.state(host)], check=True, stdout=subprocess.DEVNULL)
        with open(c.state(host) + '/key') as file:
            key = re.findall(r'public\W+(\w+)', file.read())[0]
        until = time.monotonic() + 60
        while subprocess.run([GOV, 'member', 'accept', 'h%d' % host, key, '--state',
                c.state(other)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
                ).returncode != 0 and time.monotonic() < until:
            time.sleep(0.2)
        # It has them before its mount shows them (O10).
        c.start(host, lambda: not os.path.exists(c.state(host) + '/no-vote') and
            hears(c, host))
        return not os.path.exists(c.state(host) + '/no-vote')


# ---- the network ----

def rules(c: Cluster, host: int, f: Fault, *lines: str) -> bool:
    """lines: hook and what to do; each is counted."""
    c.tables += 1
    table = 'soak%d' % c.tables
    script = 'add table ip %s;' % table
    for i, line in enumerate(lines):
        hook, what = line.split(' ', 1)
        script += 'add chain ip %s c%d { type filter hook %s priority 0; };' \
            'add rule ip %s c%d %s counter drop;' % (table, i, hook, table, i,
            what)
    c.inside(host, 'nft', script)
    time.sleep(f.seconds)
    text = c.inside(host, 'nft', 'list', 'table', 'ip', table)
    c.inside(host, 'nft', 'delete', 'table', 'ip', table)
    return any(int(n) > 0 for n in re.findall(r'packets (\d+)', text))


def cut(c: Cluster, host: int, f: Fault) -> bool:
    return rules(c, host, f, 'input iif eth0', 'output oif eth0')


def deaf(c: Cluster, host: int, f: Fault) -> bool:
    return rules(c, host, f, 'input iif eth0')


def mute(c: Cluster, host: int, f: Fault) -> bool:
    return rules(c, host, f, 'output oif eth0')


def apart(c: Cluster, host: int, f: Fault) -> bool:
    """From one other; the third reaches both."""
    other = [h for h in c.hosts if h != host][int(f.chance * 2)]
    either = '{ 10.7.7.%d, 10.7.7.%d }' % (other, other + 100)  # see moved()
    return rules(c, host, f, 'input ip saddr ' + either,
        'output ip daddr ' + either)


def lossy(c: Cluster, host: int, f: Fault) -> bool:
    some = 'numgen random mod 100 < %d' % (5 + int(f.chance * 40))
    return rules(c, host, f, 'input ' + some, 'output ' + some)


def delayed(c: Cluster, host: int, f: Fault) -> bool:
    """A narrow link: what is sent waits for what was."""
    c.inside(host, 'tc', 'qdisc', 'replace', 'dev', 'eth0', 'root', 'tbf', 'rate',
        '%dkbit' % (100 + 400 * f.chance), 'burst', '2kb', 'latency', '500ms')
    time.sleep(f.seconds)
    text = c.inside(host, 'tc', '-s', 'qdisc', 'show', 'dev', 'eth0')
    c.inside(host, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root')
    return re.search(r'overlimits [1-9]', text) is not None


# ---- programs ----

def habit(name: str) -> Callable[[Cluster, int, Fault], bool]:
    """One of habits.py, in a directory of its own."""
    def run(c: Cluster, host: int, f: Fault) -> bool:
        mount = '%s/%d/gov' % (c.directory, host)
        with tempfile.TemporaryDirectory(dir=os.path.dirname(c.directory)) as tmp:
            at = '%s/config/%s' % (mount, os.path.basename(tmp))
            env = habits.environment(c.state(host), mount, tmp)
            try:
                os.mkdir(at)
                wrong = habits.run(habits.HABITS[name].once, at, env) or \
                    habits.again(name, at, env, f.seconds)
            except OSError as e:
                wrong = ['%s: %s' % (name, e)]
            c.complaints += [(host, why) for why in wrong]
            subprocess.run(['rm', '-rf', at], stderr=subprocess.DEVNULL)
        return not wrong
    return run


# ---- the clock and the disk, as the daemon sees them ----

def point(name: str, values: Tuple[int, ...]) -> Callable[[Cluster, int, Fault],
        bool]:
    def run(c: Cluster, host: int, f: Fault) -> bool:
        happened = c.point(host, name, values[int(f.chance * len(values))])
        time.sleep(f.seconds)
        return c.point(host, name, 0) and happened
    return run


# ---- the real disk ----

def limit_writes(cgroup: str, state: str, bytes_per_s: int) -> None:
    """0 removes the limit."""
    number = os.stat(state).st_dev
    device = '%d:%d' % (os.major(number), os.minor(number))
    if os.path.exists(cgroup + '/io.max'):
        name, limit = 'io.max', 'wbps=%s' % (bytes_per_s or 'max')
    else:
        name, limit = 'blkio.throttle.write_bps_device', str(bytes_per_s)
    with open('%s/%s' % (cgroup, name), 'w') as file:
        file.write('%s %s' % (device, limit))


@contextmanager
def hung_disk(c: Cluster, host: int) -> Iterator[None]:
    """The kernel holds the daemon's writes back.  Without SOAK_CGROUP, a fault point does."""
    cgroup = os.environ.get('SOAK_CGROUP')
    if cgroup:
        with open(cgroup + '/cgroup.procs', 'w') as file:
            file.write(str(c.pid(host)))
        limit_writes(cgroup, c.state(host), 2)
    else:
        c.point(host, 'wal_sync_hold', 1)
    try:
        yield
    finally:
        if cgroup:
            limit_writes(cgroup, c.state(host), 0)
        else:
            c.point(host, 'wal_sync_hold', 0)


def hung(c: Cluster, host: int, f: Fault) -> bool:
    if c.pid(host) == 0:
        return False
    with hung_disk(c, host):
        time.sleep(f.seconds)
    return True


def lock_user(path: str) -> 'subprocess.Popen[bytes]':
    """Prints a line once it has the lock, and holds the lock until it is killed."""
    return subprocess.Popen(['flock', '--no-fork', path, 'sh', '-c', 'echo; exec sleep inf'],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def gets_lock(user: 'subprocess.Popen[bytes]') -> bool:
    assert user.stdout is not None
    return bool(select.select([user.stdout], [], [], LOCK_BOUND)[0] and user.stdout.readline())


def is_queued(c: Cluster, host: int, user: 'subprocess.Popen[bytes]') -> bool:
    until = time.monotonic() + LOCK_BOUND
    while user.poll() is None and time.monotonic() < until:
        with suppress(OSError), open(c.mount(host) + '/.gov/locks' + VICTIM_LOCK) as file:
            if re.search(r'\bpid=%d\b' % user.pid, file.read()):
                return True
        time.sleep(0.05)
    return False


def hung_with_locks(c: Cluster, host: int, f: Fault) -> bool:
    """The victim has a lock's holder, which dies, and its first waiter.  A healthy host must get
    the lock while the disk still hangs, so no other fault may run meanwhile."""
    other = c.hosts[host % len(c.hosts)]
    users = [lock_user(c.mount(host) + VICTIM_LOCK)]
    try:
        if not gets_lock(users[0]):
            return False
        for waiter in (host, other):
            users.append(lock_user(c.mount(waiter) + VICTIM_LOCK))
            if not is_queued(c, waiter, users[-1]):
                return False
        with hung_disk(c, host):
            users[0].kill()
            if gets_lock(users[2]):
                return True
            if users[2].poll() is None:  # or its own session has ended
                c.blocked.append('L3: host %d did not get a lock whose holder died on host %d, '
                    'whose disk hung' % (other, host))
            return False
    finally:
        for user in users:
            user.kill()
        for user in users:
            user.communicate()


# ---- large commands ----

def large(c: Cluster, host: int, f: Fault) -> bool:
    """One commit that every host has to apply in slices."""
    with tempfile.TemporaryDirectory(dir=os.path.dirname(c.directory)) as tmp:
        for i in range(LARGE_FILES):
            with open('%s/%d' % (tmp, i), 'w') as file:
                file.write('%s %d' % (f.chance, host))
        return subprocess.run([GOV, 'apply', '--state', c.state(host), tmp,
            c.mount(host) + '/config/large'], stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL).returncode == 0


PROCESSES = {'kill': killed, 'crash': crashed, 'lose store': forgetful,
    'behind': behind, 'stop': stopped, 'replace': replaced, 'off': started,
    'move': moved, 'disk hung': hung,
    'observe': parted, 'lose disk': diskless}
FAULTS: Dict[str, Callable[[Cluster, int, Fault], bool]] = {
    **PROCESSES, 'join': joined, 'lead': leads, 'checkpoint': checkpointed,
    'cut': cut, 'deaf': deaf, 'mute': mute, 'apart': apart,
    'loss': lossy, 'delay': delayed,
    'clock': point('wall_jump_s', (-100000, -3, 3, 4000000)),
    'disk full': point('wal_write_enospc', (1,)),
    'disk slow': point('wal_sync_delay_ms', (20, 100, 400)),
    'history': habit('history'),
    'large': large, 'slices': point('apply_slices', (1, 10, 100)),
}
THINGS = {**{name: habit(name) for name in habits.HABITS}, **FAULTS,
    'hung locks': hung_with_locks}


def schedule(r: random.Random, n_hosts: int, seconds: float, names: List[str]
        ) -> List[Fault]:
    """Two at the same time, mostly.  SOAK_WHOM=leader: always to that one."""
    drawn = []
    for _ in range(2):
        at = r.random()
        while names and at < seconds - 1:
            lasts = r.choice((0.2, 0.5, 1, 2, 4))
            few = sorted(r.sample(range(1, n_hosts + 1), r.choice((1, 1,
                n_hosts // 2))))
            name, whom = r.choice(names), r.choice(('leader', 'all',
                ' '.join(map(str, few)), ' '.join(map(str, few))))
            if os.environ.get('SOAK_WHOM') == 'leader':
                whom = 'leader'
            drawn.append(Fault(at, lasts, name, whom, r.random()))
            at += lasts + r.random() * 2
    return sorted(drawn)


class Happened(NamedTuple):
    name: str
    begin: float  # as time.monotonic_ns()
    end: float


def one(c: Cluster, host: int, f: Fault, happened: List[Happened]) -> None:
    """host 0: who leads now."""
    end = time.monotonic() + 5
    while host == 0:
        host = c.leader() or (0 if time.monotonic() < end else 1)
    begin = time.monotonic_ns()
    if f.name in PROCESSES:
        with c.busy[host]:
            really = THINGS[f.name](c, host, f)
    else:
        really = THINGS[f.name](c, host, f)
    if really:
        happened.append(Happened(f.name, begin, time.monotonic_ns()))


def play(c: Cluster, faults: List[Fault], seconds: float) -> List[Happened]:
    """Returns when all is well again, as far as we have harmed it."""
    began, happened = time.monotonic(), []  # type: float, List[Happened]
    threads: List[threading.Thread] = []
    for f in faults:
        time.sleep(max(0, began + f.at - time.monotonic()))
        whom = {'all': c.hosts, 'leader': [0]}
        for host in whom.get(f.whom) or [int(h) for h in f.whom.split()]:
            threads.append(threading.Thread(target=one, args=(c, host, f,
                happened)))
            threads[-1].start()
    time.sleep(max(0, began + seconds - time.monotonic()))
    for thread in threads:
        thread.join()
    return happened
