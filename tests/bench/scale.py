#!/usr/bin/python3
"""scale.py [HOSTS]: idle cost and failures of a large fleet (default: 1000 hosts).  Needs root.

Hosts 1 to 3 are voters, and 4 and 5 are observers with a mount.  Hosts 6 and 7 are observers that
each relay for half of the remaining hosts, which are emulated (emulator.c).  All observers run a
reloader.  Prints the rows of two tables.  Exits 1 if a step does not finish,
or if a running host loses its session.

STEP_SECONDS limits each step (default: 40).  BENCH_DIR holds the cluster (default: /var/tmp), and
BENCH_KEEP=1 keeps it.  IDLE_ONLY=1 ends after the first table.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get('GOV_BUILD', SOURCE / 'build')).resolve()
STEP_SECONDS = int(os.environ.get('STEP_SECONDS', '40'))
TTL_SECONDS = 10
REAL, OBSERVERS, EMULATORS = range(1, 8), (4, 5), (6, 7)
TOKEN_USES = 1000


def cpu_ms(pids):
    """The clock ID is that of clock_getcpuclockid(3)."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids) * 1e3


def memory_mib(pids):
    lines = [line for pid in pids for line in Path(f'/proc/{pid}/status').read_text().split('\n')]
    return sum(int(line.split()[1]) for line in lines if line.startswith('RssAnon:')) / 1024


def received_kib(pid: int) -> float:
    """Over the process's present TCP connections, without the headers of TCP and IP."""
    lines = subprocess.check_output(['ss', '-tinpHO'], text=True).splitlines()
    return sum(int(n) for line in lines if f'pid={pid},' in line
               for n in re.findall(r'bytes_received:(\d+)', line)) / 1024


class Fleet:
    def __init__(self, directory, size):
        self.dir, self.size, self.reloaders = directory, size, {}
        n = size - len(REAL)
        self.shares = dict(zip(EMULATORS, (n // 2, n - n // 2)))
        self.deadline = time.monotonic() + STEP_SECONDS
        self.passed, self.lost_before_kills = True, 0

    def cluster(self, *args, host=None):
        program = BUILD / ('tests/bench/emulator' if host in EMULATORS else 'govfsd')
        return subprocess.run([SOURCE / 'examples/cluster', self.dir, *map(str, args)],
                              env={**os.environ, 'GOVFSD': program, 'GOV': BUILD / 'gov'},
                              check=True, stdout=subprocess.PIPE, text=True).stdout

    def state(self, host):
        return self.dir / f'{host}/state'

    def gov(self, *args, text=''):
        """Returns whether the command succeeded."""
        with open(self.dir / 'gov.log', 'a') as log:
            return subprocess.run([BUILD / 'gov', *args], input=text, text=True, stdout=log,
                                  stderr=log, timeout=self.deadline - time.monotonic(),
                                  check=False).returncode == 0

    def path(self, name):
        return self.dir / '4/gov/config' / name

    def wait(self, condition):
        while not condition():
            if time.monotonic() > self.deadline:
                raise TimeoutError
            time.sleep(0.25)

    def counter(self, host, name):
        try:
            return json.loads((self.state(host) / 'emulated').read_text())[name]
        except FileNotFoundError:
            return 0

    def sessions_lost(self):
        logs = ''.join((self.dir / f'{i}/log').read_text() for i in REAL if i not in EMULATORS)
        ends = 'was not renewed for', 'has expired', 'was ended by the cluster'
        return (sum(map(logs.count, ends)) + self.lost_before_kills +
                sum(self.counter(i, 'lost') for i in EMULATORS))

    def can_write(self):
        return self.gov('put', self.path('probe'), text=str(time.time()))

    def wait_until_online(self):
        self.wait(lambda: all(self.counter(i, 'ready') == n for i, n in self.shares.items()) and
                  self.can_write())

    def start_reloader(self, host):
        where = (['--state', self.state(host), 'config/app'] if host in EMULATORS else
                 [self.dir / f'{host}/gov/config/app'])
        self.reloaders[host] = subprocess.Popen(
            [BUILD / 'gov', 'reload', '--name', 'app', *where, '--', 'true'],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def start(self, host):
        self.cluster('start', host, host=host)
        if host in OBSERVERS + EMULATORS:
            self.start_reloader(host)

    def kill(self, host):
        with contextlib.suppress(subprocess.CalledProcessError):
            self.cluster('kill', host)
        self.lost_before_kills += self.counter(host, 'lost')
        (self.state(host) / 'emulated').unlink(missing_ok=True)
        if reloader := self.reloaders.pop(host, None):
            reloader.kill()
            reloader.wait()

    def processes(self, host):
        pid = int(self.cluster('pid', host))
        return [pid, *map(int, Path(f'/proc/{pid}/task/{pid}/children').read_text().split())]

    def idle_row(self, label, seconds):
        servers = [self.processes(i) for i in (int(self.cluster('leader')), *OBSERVERS)]
        before = [cpu_ms(pids) for pids in servers]
        kib = received_kib(servers[1][0])
        time.sleep(seconds)
        leader, *observers = [(cpu_ms(pids) - ms) / seconds for pids, ms in zip(servers, before)]
        print(f'| {label} | {leader:.1f} | {max(observers):.1f} |',
              f'{max(map(memory_mib, servers[1:])):.1f} |',
              f'{(received_kib(servers[1][0]) - kib) / seconds:.1f} |', flush=True)

    def step(self, action):
        """Returns a cell.  A session that the action has starved can take a TTL to expire."""
        began, lost = time.monotonic(), self.sessions_lost()
        self.deadline = began + STEP_SECONDS
        try:
            action()
            cell = f'{time.monotonic() - began:.1f} s'
            time.sleep(TTL_SECONDS)
        except (TimeoutError, subprocess.SubprocessError):
            cell, self.passed = f'failed after {time.monotonic() - began:.0f} s', False
        lost = self.sessions_lost() - lost
        self.passed &= lost == 0
        cell += f', {lost:,} lost'
        online = sum(self.counter(i, 'ready') for i in EMULATORS)
        print(f'{action.__name__}: {cell}; {online} emulated hosts online', file=sys.stderr)
        return cell

    def join(self):
        self.deadline += STEP_SECONDS  # nothing else can be measured without it
        for _ in range(0, self.size, TOKEN_USES):
            self.wait(lambda: self.gov('invite', '--role', 'observer', '--disposable', '--uses',
                                       str(TOKEN_USES), '--state', self.state(4)))
        for host, n in self.shares.items():
            (self.state(host) / 'emulate').write_text(f'{n}\n')
        self.wait_until_online()

    def rollout(self):
        (self.dir / 'new').write_text('new\n')
        if not self.gov('rollout', self.path('app'), self.dir / 'new', '--rings', '10%,all',
                        '--wait', '1s'):
            raise subprocess.SubprocessError
        self.wait(lambda: self.gov('sync', '--loaded', '--json', self.path('app')))

    def kill_leader(self):
        self.kill(self.leader)
        self.wait_until_online()

    def lose_half(self):
        self.kill(EMULATORS[0])
        states = [self.dir / f'4/gov/nodes/h{EMULATORS[0]}-{i}/state'
                  for i in range(0, self.shares[EMULATORS[0]], 50)]
        self.wait(lambda: all(not f.exists() or f.read_text() == 'lost\n' for f in states))

    def return_half(self):
        self.start(EMULATORS[0])
        self.wait_until_online()

    def restart_all(self):
        with ThreadPoolExecutor(len(REAL)) as pool:
            for host in REAL:
                self.kill(host)
            list(pool.map(self.start, REAL))
        self.wait_until_online()

    def run(self):
        self.cluster('up', 3)
        (self.dir / '1/gov/config/app').write_text('old\n')
        for host in OBSERVERS:
            self.cluster('add', 'observer')
            self.start_reloader(host)
        time.sleep(3)
        print('| Hosts | Idle CPU (ms per second): leader | Observer | Observer memory (MiB) |',
              'Observer receives (KiB per second) |')
        self.idle_row(5, 10)
        for host in EMULATORS:
            self.cluster('add', 'observer', 'no-mount', host=host)
            self.start_reloader(host)
        label, cells = f'{self.size:,} (emulated)', [self.step(self.join)]
        self.idle_row(label, max(20, self.size / 100))  # at least one full survey
        if os.environ.get('IDLE_ONLY'):
            return
        cells.append(self.step(self.rollout))
        self.leader = int(self.cluster('leader'))
        cells.append(self.step(self.kill_leader))
        self.start(self.leader)
        cells += map(self.step, (self.lose_half, self.return_half, self.restart_all))
        print('\n| Hosts | All join | Rollout | Leader killed | Half expire | They return |',
              'All restart |')
        print('|', ' | '.join([label, *cells]), '|')


def main(size='1000'):
    fleet = Fleet(Path(tempfile.mkdtemp(prefix='govscale.',
                                        dir=os.environ.get('BENCH_DIR', '/var/tmp'))), int(size))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('scale: terminated'))
    try:
        fleet.run()
    finally:
        for host in REAL:
            fleet.kill(host)
        fleet.cluster('down')
        if not os.environ.get('BENCH_KEEP'):
            shutil.rmtree(fleet.dir)
    return 0 if fleet.passed else 1


if 'SCALE_ISOLATED' not in os.environ:
    os.execvp('unshare', ['unshare', '--net', 'sh', '-c',
                          'ip link set lo up && SCALE_ISOLATED=1 exec "$@"', 'sh', sys.executable,
                          *sys.argv])
sys.exit(main(*sys.argv[1:]))
