"""The file systems on which a sequence runs: a local directory, or a cluster of one build."""
import collections
import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

from clusters import Cluster, bug_reports, read
from compare.clock import Clock
from compare.processes import HANG_S, PATHS, Calls, Processes, attempt
from mounts import lagging

PR_SET_CHILD_SUBREAPER = 36
VOTER, OBSERVER = HOSTS = 1, 2
CLUSTER_STEPS = 'tick', 'break', 'reload'
PATIENT = 'election_ms = 3000\nwrite_timeout_ms = 20000\nsession_ttl_ms = 60000'

# A step's result, and the files as both hosts show them.  The last row's result is the history.
Row = collections.namedtuple('Row', 'result here there')


class Crash(Exception):
    """A daemon has crashed, hung or logged a bug.  The cluster has been replaced."""


@contextlib.contextmanager
def workspace():
    """Prepares this process, and provides a directory in memory, where commits are quick."""
    os.umask(0)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('terminated'))
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # for the daemons, and for b
    directory = tempfile.mkdtemp(prefix='compare.')
    subprocess.run(['mount', '-t', 'tmpfs', '-o', 'mode=755', 'compare', directory], check=True)
    try:
        yield directory
    finally:
        subprocess.run(['umount', '-l', directory], check=True)
        os.rmdir(directory)


class Disk:
    def __init__(self, parent, name='disk'):
        self.name, self.count = name, 0
        self.dir = self.here = self.there = f'{parent}/{name}'
        os.mkdir(self.dir, 0o755)

    def set_rule(self, rule, top):
        pass

    def settle(self, actor):
        """Waits for the effects of that actor's step.  Returns the revision."""
        return time.monotonic_ns()

    def history(self, top, first, last):
        return ''

    def step(self, processes, step, top):
        return 'ok' if step.startswith(CLUSTER_STEPS) else processes.do(step)

    def prepare(self, top, rule, users, mode, dir_mode):
        there = Calls(f'{self.there}/{top}')
        os.makedirs(there.at('d'))
        there.save('l', 'wc', '', '-')
        if rule != 'guard':
            self.set_rule(rule, top)
        there.save('f', 'wc', '9999999', '-')
        for name, bits in ('l', '666'), ('f', mode), ('d', dir_mode):
            there.chown(name, users[0], users[0] if bits == '640' else '9')
            there.chmod(name, bits)
        if rule == 'guard':
            self.set_rule(rule, top)

    def run(self, steps):
        """One Row for each step, and one for the end."""
        rule, users, mode, dir_mode, watch = steps[0].split()
        self.count += 1
        top = f's{self.count}'
        here, there = Calls(f'{self.here}/{top}'), Calls(f'{self.there}/{top}')
        self.prepare(top, rule, users, mode, dir_mode)
        first = revision = self.settle('r')
        rows, remote = [], there.tree()
        processes = Processes(here.top, there.top, users)
        try:
            for step in steps[1:]:
                result = self.step(processes, step, top)
                affects_both = step.startswith(CLUSTER_STEPS) or '~' in step
                previous, revision = revision, self.settle('all' if affects_both else step[0])
                if revision != previous or 'r' not in processes.unstarted:
                    remote = there.tree()
                rows.append(Row(result, here.tree() if watch == 'watch' else '', remote))
            for actor in sorted(processes.pids, reverse=True):
                processes.do(f'{actor} exit')
                revision = self.settle(actor)
        finally:
            for actor in sorted(processes.pids):
                processes.do(f'{actor} kill')
        rows.append(Row(self.history(top, first, revision), here.tree(), there.tree()))
        if rule not in ('plain', 'ttl'):  # their number is limited
            attempt(os.removexattr, there.at('d'), 'gov.guard')
            shutil.rmtree(there.top, ignore_errors=True)
        return rows


class Build(Disk):
    """The processes a, b and c use the observer, so that stopping the voter holds a commit."""

    def __init__(self, parent, name, build):
        super().__init__(parent, name)
        self.clock = Clock(build, self.dir)
        self.cluster = Cluster(f'{self.dir}/c', build, GOVFSD=self.clock.daemon,
                               CLUSTER_CONF=PATIENT)
        self.there, self.here = (self.cluster.path(host, 'gov/config') for host in HOSTS)
        self.deadline, self.is_validated, self.revision = None, False, 0
        threading.Thread(target=self.end_hangs, daemon=True).start()

    def start(self):
        self.cluster.do('up', 1)
        self.cluster.do('add', 'observer')
        self.cluster.do('ready', 60)

    def close(self):
        self.cluster.delete()

    def reload(self):
        self.cluster.do('restart', OBSERVER)

    def end_hangs(self):
        while True:
            time.sleep(1)
            if time.monotonic() > (self.deadline or float('inf')):
                print(f'{self.name}: a step hangs; killing the daemons', file=sys.stderr)
                self.kill()

    def kill(self):
        self.deadline = None
        for host in HOSTS:
            attempt(os.kill, self.cluster.pid(host), signal.SIGKILL)

    def set_rule(self, rule, top):
        self.is_validated, d = rule == 'json', f'{self.there}/{top}/d'
        if rule == 'quota':
            self.cluster.gov('quota', '--bytes', '4096', d).check_returncode()
        elif rule != 'plain':
            os.setxattr(d, *{'json': ('gov.check', b'json'), 'ttl': ('gov.lifetime', b'ttl=1h'),
                             'guard': ('gov.guard', f'/config/{top}/l'.encode())}[rule])

    def is_validating(self):
        return self.is_validated and any(read(f'/proc/{child}/comm').startswith('govfs-check')
                                         for host in HOSTS for child in self.cluster.children(host))

    def settle(self, actor):
        """A change without effect follows the commits of its host that nobody waits for."""
        self.deadline = time.monotonic() + HANG_S
        active = {'r': [self.there], 'all': [self.there, self.here]}.get(actor, [self.here])
        quiet = 0
        while quiet <= self.is_validated:
            for host in active:
                os.chmod(host, 0o755)
            quiet += 1
            while self.is_validating():
                quiet = 0
                time.sleep(.002)
            previous, self.revision = self.revision, int(os.getxattr(self.there, 'gov.sync'))
            quiet *= self.revision == previous
        os.getxattr(self.here, 'gov.sync')
        return self.revision

    def tick(self):
        self.clock.tick()
        for _ in range(3):  # each answer takes a turn of the event loop
            attempt(os.getxattr, self.here, 'gov.rev')

    def step(self, processes, step, top):
        if step in ('tick', 'reload'):
            getattr(self, step)()
            return 'ok'
        if step.startswith('break'):
            done = self.cluster.gov('lock', '--break', f'{self.there}/{top}/{PATHS[step[-1]]}')
            return 'ok' if done.returncode == 0 else 'not broken'
        if step[1] == '!':
            with lagging(self.cluster.path(OBSERVER, 'state')):
                return processes.do(step)
        if step[1] != '~':
            return processes.do(step)
        voter = self.cluster.pid(VOTER)
        os.kill(voter, signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, voter, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            self.tick()
            return processes.do(step)
        finally:
            os.kill(voter, signal.SIGCONT)

    def history(self, top, first, last):
        states = [Calls(f'{self.there}/../.gov/rev/{rev}/config/{top}').tree()
                  for rev in range(first, last + 1)]
        return ' > '.join(new for old, new in zip(states, states[1:]) if new != old)

    def run(self, steps):
        rows, problems = None, []
        try:
            rows = super().run(steps)
        except OSError as e:
            problems = [str(e)] + [self.cluster.log(host).splitlines()[-1] for host in HOSTS]
        self.deadline = None
        problems += [line for host in HOSTS for line in bug_reports(self.cluster.log(host))]
        if not problems:
            return rows
        self.kill()
        self.close()
        self.start()
        raise Crash('\n'.join(problems))
