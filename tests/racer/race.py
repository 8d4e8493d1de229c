"""Runs the processes of one round, and watches for calls that hang."""
import collections
import glob
import os
import random
import re
import signal
import threading
import time
import traceback

from clusters import read
from racer.calls import Caller, libc

PR_SET_DUMPABLE = 4
STUCK_S = 60
HOLDS_INODE_LOCK = re.compile(
    'may_(delete|create|o_create|linkat)|.*xattr_locked|notify_change|lookup_open|'
    'vfs_(rename|mk|link|symlink|create)|fuse_(setattr|file_llseek)')


def start_process(function, *arguments):
    pid = os.fork()
    if pid != 0:
        return pid
    try:
        function(*arguments)
    except BaseException:
        traceback.print_exc()
        os._exit(1)
    os._exit(0)


def make_calls(plan, top, host, number, log, end):
    user = plan.users[(host + number) % len(plan.users)]
    steps = [plan.steps[number % len(plan.steps)]] if plan.has_roles else plan.steps

    def work(thread):
        caller = Caller(f'{plan.seed} {host} {number} {thread}', top, plan.names, log,
                        f'h{host} u{user}')
        while time.monotonic() < end:
            getattr(caller, 'step_' + caller.pick(*steps))()

    os.setgroups([])
    os.setgid(user)
    os.setuid(user)
    libc.prctl(PR_SET_DUMPABLE, 1)  # for /proc/self/fd
    threads = [threading.Thread(target=work, args=(i,)) for i in range(1, plan.threads)]
    for thread in threads:
        thread.start()
    work(0)
    for thread in threads:
        thread.join()


def stack(task):
    return re.findall(r'\] (\w+)', read(f'{task}/stack'))


class Watchdog:
    """A thread whose count of context switches is unchanged has not woken up, at any load."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder, self.asleep, self.found = cluster, folder, {}, []

    def seconds_asleep(self, task):
        switches = read(f'{task}/status').partition('voluntary_ctxt')[2]
        if self.asleep.get(task, [None])[0] != switches:
            self.asleep[task] = (switches, time.monotonic())
        return time.monotonic() - self.asleep[task][1]

    def inspect(self, host, pids):
        for child in self.cluster.children(host) if self.cluster else []:
            helper = f'/proc/{child}'
            if '(govfs-replay) D' not in read(f'{helper}/stat'):
                continue
            tasks = [t for pid in pids for t in glob.glob(f'/proc/{pid}/task/*')]
            stacks = {t: stack(t) for t in tasks if self.seconds_asleep(t) > 1}
            if self.seconds_asleep(helper) < 1.1:
                continue
            self.asleep[helper] = (self.asleep[helper][0], float('inf'))
            with open(f'{self.folder}/stacks', 'a') as f:
                for task in [helper] + tasks:
                    print(f'{time.monotonic():.3f} h{host}', task, *stack(task), file=f)
            for frames in stacks.values():
                if 'fuse_do_getattr' in frames:
                    self.found += list(filter(HOLDS_INODE_LOCK.match, frames))[:1]


def race(cluster, plan, tops, folder, end):
    """Returns the verdicts that need living callers.  On a local disk, the cluster is None."""
    r = random.Random(plan.seed)
    log = os.open(f'{folder}/calls', os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o644)
    watchdog, verdicts, running = Watchdog(cluster, folder), [], {}

    def start(host, number):
        running[start_process(make_calls, plan, tops[host], host, number, log, end)] = host, number

    for host in tops:
        for number in range(plan.processes):
            start(host, number)
    while running:
        time.sleep(0.05)
        late = time.monotonic() - end
        if plan.signals and late < 0:
            os.kill(r.choice(list(running)), r.choice([signal.SIGUSR1] * 3 + [signal.SIGKILL]))
        for host in tops:
            watchdog.inspect(host, [pid for pid in running if running[pid][0] == host])
        for pid, (host, number) in list(running.items()):
            ended, status = os.waitpid(pid, os.WNOHANG)
            if ended:
                del running[pid]
                if os.waitstatus_to_exitcode(status) > 0:
                    verdicts.append(f'BROKEN caller on h{host}')
                elif late < 0:
                    start(host, number + plan.processes)
            elif late > STUCK_S:
                for task in glob.glob(f'/proc/{pid}/task/*'):
                    verdicts.append(f'STUCK caller on h{host}: {" ".join(stack(task)[:7])}')
                os.kill(pid, signal.SIGKILL)
                del running[pid]
            elif late > 1:
                for task in os.listdir(f'/proc/{pid}/task'):
                    libc.tgkill(pid, int(task), signal.SIGUSR1)  # a lock's timer may fire too soon
    os.close(log)
    return verdicts + [f'DEADLOCK {k} x{n}' for k, n in collections.Counter(watchdog.found).items()]
