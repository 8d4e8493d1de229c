#!/usr/bin/python3
"""fleet.py DIR ETCD_SERVERS...: the "fleet" part of tests/bench/run, which starts etcd for it.

Three voters and more and more observers each have a watcher that reads every change.  One
ordinary user writes at a modest rate.  etcd has three servers and as many watchers, each with a
connection of its own.  In "etcd with agents", each host has a process that follows the key and
replaces a local file, as confd does, and the same watcher as on govfs reads that file.  The agents
count as servers, in the columns of the observers.  ETCD_SERVERS are PID=ENDPOINT, the leader last.
Without any, only govfs runs.

etcd is measured first, so that it does not share the processors with an idle fleet.  CPU time is
that of the servers and their helpers, not of the clients.  Per write, it excludes idle use.

FLEET_HOSTS (default: 3 30 100), FLEET_RATE (10 writes per second), FLEET_SECONDS (3 for each
round), ROUNDS (3), FLEET_HISTORY_MIB (8; govfs has that much history before it is measured).
SKIP=reloaders omits the cost of `gov reload`.
"""
import contextlib
import glob
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.path.abspath(os.environ.get('GOV_BUILD', HERE + '/../../build'))
GOV = BUILD + '/gov'
GOVBENCH = BUILD + '/tests/bench/govbench'
SIZES = [int(n) for n in os.environ.get('FLEET_HOSTS', '3 30 100').split()]
RATE = os.environ.get('FLEET_RATE', '10')
SECONDS = os.environ.get('FLEET_SECONDS', '3')
ROUNDS = int(os.environ.get('ROUNDS') or 3)
HISTORY_MIB = int(os.environ.get('FLEET_HISTORY_MIB', '8'))
SKIP = os.environ.get('SKIP', '').split()
VOTERS = 3
PAUSE_SECONDS = 0.25
AGENT_START_SECONDS = 120


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def cpu_ms(servers):
    """For each list of processes.  The clock ID is that of clock_getcpuclockid(3)."""
    return [sum(time.clock_gettime(~pid << 3 | 2) for pid in pids) * 1e3 for pids in servers]


def memory_mib(pids):
    """Resident memory that is no file's: hosts on one machine share their programs' pages."""
    kib = 0
    for pid in pids:
        with open(f'/proc/{pid}/status') as status:
            kib += sum(int(line.split()[1]) for line in status if line.startswith('RssAnon:'))
    return kib / 1024


def written_kib(pids: list[int]) -> float:
    """The kernel counts a page when it becomes dirty.  The file system's journal is left out."""
    total = 0
    for pid in pids:
        with open(f'/proc/{pid}/io') as io:
            total += sum(int(line.split()[1]) for line in io if line.startswith('write_bytes:'))
    return total / 1024


class Meter:
    """The CPU time and the disk writes of each server since the meter was made."""

    def __init__(self, servers):
        self.servers, self.began, self.before = servers, time.monotonic(), cpu_ms(servers)
        self.written = [written_kib(pids) for pids in servers]

    def disk_kib_per_second(self) -> list[float]:
        return [(written_kib(pids) - then) / (time.monotonic() - self.began)
                for pids, then in zip(self.servers, self.written)]

    def per_second(self):
        return [ms / (time.monotonic() - self.began) for ms in self.per_event(1, None)]

    def per_event(self, count, idle):
        used = [now - then for now, then in zip(cpu_ms(self.servers), self.before)]
        seconds = time.monotonic() - self.began
        return [(ms - rate * seconds) / count for ms, rate in zip(used, idle or [0] * len(used))]


def idle_use(servers):
    meter = Meter(servers)
    time.sleep(float(SECONDS))
    return meter.per_second()


def summary(name, values):
    figures = {name + '_busiest': max(values), name + '_all': sum(values)}
    if values[VOTERS:]:
        figures[name + '_observer'] = statistics.median(values[VOTERS:])
    return figures


def medians(rounds):
    return {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}


def read_figures(load):
    """The load prints "name value" lines, and then "ready"."""
    figures = {}
    while (line := load.stdout.readline()) != 'ready\n':
        if not line:
            sys.exit(f'fleet: {load.args[0]} failed')
        name, value = line.split()
        figures[name] = float(value)
    return figures


def start_load(command: list[str], pass_fds: tuple[int, ...] = ()) -> subprocess.Popen:
    """The load keeps its watchers, and runs one round for each line of input."""
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                            env={**os.environ, 'GOVBENCH_UID': '65534'}, pass_fds=pass_fds)


def error_of(logs: list[float]) -> float:
    """Two standard errors of the mean of logarithms, which is a relative error."""
    return 2 * statistics.stdev(logs) / math.sqrt(len(logs)) if len(logs) > 1 else 0.0


def record(prefix: str, column: str, number: int, figures: dict[str, float]) -> None:
    """Appends one round's figures to the file FIGURES, as tests/bench/run does."""
    with open(os.environ.get('FIGURES') or os.devnull, 'a') as file:
        for name, value in figures.items():
            print(f'{prefix}_{name}', column, value, number, file=file)


def measure(column, size, command, find_servers, pass_fds=()):
    rounds = []
    with start_load(command, pass_fds) as load:
        read_figures(load)
        servers = find_servers()
        os.sync()  # or writes to pages that the set-up has left dirty would not count
        idle_rounds = [idle_use(servers) for _ in range(ROUNDS)]
        idle = [statistics.mean(server) for server in zip(*idle_rounds)]
        all_rounds = Meter(servers)
        for number, idle_round in enumerate(idle_rounds, 1):
            meter = Meter(servers)
            print(file=load.stdin, flush=True)
            got = read_figures(load)
            rounds.append({'last_ms': got['p50'] / 1e3, 'rate': got['writes'] / float(SECONDS),
                           **summary('write', meter.per_event(got['writes'], idle)),
                           **summary('idle', idle_round),
                           **summary('mib', [memory_mib(pids) for pids in servers])})
            record(f'fleet{size}', column, number, rounds[-1])
        logs = [math.log(one['last_ms']) for one in rounds]
        return {**medians(rounds),
                'last_mean': math.exp(statistics.mean(logs)), 'last_error': error_of(logs),
                **summary('disk', all_rounds.disk_kib_per_second())}


class Fleet:
    def __init__(self, directory: str, build: str = BUILD) -> None:
        self.dir, self.size, self.build = directory, VOTERS, build

    def cluster(self, *args):
        return output('env', f'GOV={self.build}/gov', f'GOVFSD={self.build}/govfsd',
                      f'GOVFS_DOORS={self.build}/govfs-doors',
                      HERE + '/../../examples/cluster', self.dir, *args)

    def grow(self, size):
        for self.size in range(self.size + 1, size + 1):
            self.cluster('add', 'observer')

    def directories(self):
        """As each host shows it; a follower's is first."""
        hosts = list(range(1, self.size + 1))
        hosts.insert(0, hosts.pop(self.leader % VOTERS))
        return [f'{self.dir}/{i}/gov/config/fleet' for i in hosts]

    def start(self):
        self.cluster('up', str(VOTERS))
        self.leader = int(self.cluster('leader'))
        os.mkdir(self.directories()[0])
        self.sync()
        while self.status(1)['history']['bytes'] < HISTORY_MIB << 20:
            self.write_rate(0.2)
        for i in range(1, VOTERS + 1):  # for the observers to start from
            output(GOV, 'checkpoint', '--state', f'{self.dir}/{i}/state')

    def status(self, host: int) -> dict:
        return json.loads(output(GOV, 'status', '--json', '--state', f'{self.dir}/{host}/state'))

    def write_rate(self, seconds: float) -> float:
        """64 clients on the voters overwrite a file each, as fast as they can."""
        lines = output('env', 'GOVBENCH_UID=65534', GOVBENCH, 'put', str(seconds), '64',
                       *self.directories()[:VOTERS]).splitlines()
        figures = dict(line.split() for line in lines)
        if 'errors' in figures:
            sys.exit(f'fleet: {figures["errors"]} writes failed')
        return float(figures['rate'])

    def sync(self):
        output(GOV, 'sync', '--all', '--timeout', '60s', self.directories()[0])

    def servers(self):
        """A govfsd and its helpers have the same log."""
        logs = {f'{self.dir}/{i}/log': [] for i in range(1, self.size + 1)}
        for link in glob.glob('/proc/[0-9]*/fd/2'):
            with contextlib.suppress(OSError):
                logs.get(os.readlink(link), []).append(int(link.split('/')[2]))
        return list(logs.values())

    def commands_applied(self):
        with open(self.dir + '/1/gov/.gov/metrics') as metrics:
            return next(int(line.split()[1]) for line in metrics
                        if line.startswith('govfs_commands_applied'))

    def wait_for_commands(self, goal):
        """Asks rarely, because asking costs host 1 CPU time.  The last pause is for the others."""
        for _ in range(200):
            time.sleep(PAUSE_SECONDS)
            if self.commands_applied() >= goal:
                time.sleep(PAUSE_SECONDS)
                return
        sys.exit('fleet: not all reloaders have reported')

    def reloaded_change(self, path, text):
        """Counts the hosts' reports: `gov sync --loaded` would add its own cost."""
        goal = self.commands_applied() + 1 + self.size
        with open(path, 'w') as f:
            f.write(text)
        self.wait_for_commands(goal)

    def measure_reloaders(self):
        """What the servers spend on one change that a reloader on each host reports."""
        name = f'/service.{self.size}'
        path, reloaders, rounds = self.directories()[0] + name, [], []
        with open(path, 'w') as f:
            f.write('first')
        self.sync()
        try:
            goal = self.commands_applied() + self.size
            for directory in self.directories():
                reloaders.append(subprocess.Popen(
                    [GOV, 'reload', '--name', 'bench', directory + name, '--', 'true'],
                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            self.wait_for_commands(goal)
            output(GOV, 'sync', '--loaded', '--timeout', '60s', path)
            servers = self.servers()
            idle = idle_use(servers)
            for i in range(ROUNDS):
                commands, meter = self.commands_applied(), Meter(servers)
                self.reloaded_change(path, str(i))
                rounds.append({'reload_all': sum(meter.per_event(1, idle)),
                               'commands': self.commands_applied() - commands})
        finally:
            for reloader in reloaders:
                reloader.terminate()
            for reloader in reloaders:
                reloader.wait()
        figures = medians(rounds)
        return {**figures, 'reload_host': figures['reload_all'] / self.size}

    def measure(self, size):
        self.grow(size)
        self.sync()
        figures = measure('govfs', size, [GOVBENCH, 'fleet', SECONDS, RATE, *self.directories()],
                          self.servers)
        return figures if 'reloaders' in SKIP else {**figures, **self.measure_reloaders()}


def measure_etcd(directory, servers, size):
    pids, endpoints = zip(*(server.split('=') for server in servers))
    return measure('etcd', size,
                   [HERE + '/peers', directory, 'etcdbench', 'fleet', SECONDS, RATE, str(size),
                    *endpoints], lambda: [[int(pid)] for pid in pids])


def start_agent(stack: contextlib.ExitStack, directory: str, host: str, endpoint: str) -> int:
    """In a session of its own, like a govfsd: the kernel shares processors by sessions."""
    os.makedirs(f'{directory}/{host}')
    agent = stack.enter_context(subprocess.Popen(
        [HERE + '/peers', directory, 'etcdbench', 'agent', host + '/put.0', endpoint],
        start_new_session=True))
    stack.callback(agent.terminate)
    deadline = time.monotonic() + AGENT_START_SECONDS
    while not os.path.exists(f'{directory}/{host}/put.0'):
        if agent.poll() is not None or time.monotonic() > deadline:
            sys.exit(f'fleet: the agent of {host} did not start')
        time.sleep(0.01)
    return agent.pid


def measure_etcd_agents(directory: str, servers: tuple[str, ...], size: int) -> dict[str, float]:
    pids, endpoints = zip(*(server.split('=') for server in servers))
    hosts = [f'agents.{size}/{i}' for i in range(size)]
    with contextlib.ExitStack() as stack:
        agents = [start_agent(stack, directory, host, endpoints[i % len(endpoints)])
                  for i, host in enumerate(hosts)]
        # If an agent dies, the readers' time limit ends the load.
        limit = str(int(2 * ROUNDS * float(SECONDS)) + AGENT_START_SECONDS)
        readers = stack.enter_context(subprocess.Popen(
            [GOVBENCH, 'follow', limit, *(f'{directory}/{host}' for host in hosts)],
            stdout=subprocess.PIPE))
        stack.callback(readers.terminate)
        all_have_read = readers.stdout.fileno()
        if not os.read(all_have_read, 1):
            sys.exit("fleet: the readers of the agents' files did not start")
        return measure('agents', size,
                       [HERE + '/peers', directory, 'etcdbench', 'feed', SECONDS, RATE,
                        str(all_have_read), endpoints[0]],
                       lambda: [[int(pid)] for pid in (*pids, *agents)], (all_have_read,))


def show(value):
    if value is None:
        return ''
    return f'{value:,.0f}' if value >= 100 or isinstance(value, int) else f'{value:#.3g}'


def table(columns, rows):
    print('\n| Hosts |', ' | '.join(columns.values()), '|')
    for label, figures in rows:
        print(f'| {label} |', ' | '.join(show(figures.get(name)) for name in columns), '|')


def report(govfs, etcd, agents):
    systems = {'govfs': govfs, 'etcd with agents': agents, 'etcd': etcd}
    both = [(f'{n}, {name}', results[n]) for n in SIZES
            for name, results in systems.items() if n in results]
    print(f'\nfleet: medians of {ROUNDS} rounds of {SECONDS} s; times in ms; '
          f'{HISTORY_MIB} MiB of history')
    table({'last_ms': 'Last host has read', 'write_busiest': 'CPU per write: busiest server',
           'write_observer': 'Each observer', 'write_all': 'All servers',
           'rate': 'Writes per second'}, both)
    if agents and ROUNDS > 1:
        table({'ratio': 'Last host has read: govfs to etcd with agents', 'error': 'Error, %'},
              [(n, {'ratio': ours['last_mean'] / agents[n]['last_mean'],
                    'error': 100 * math.hypot(ours['last_error'], agents[n]['last_error'])})
               for n, ours in govfs.items()])
    table({'idle_busiest': 'Idle CPU per second: busiest server', 'idle_observer': 'Each observer',
           'idle_all': 'All servers', 'mib_observer': 'MiB: each observer',
           'mib_all': 'All servers'}, both)
    table({'disk_busiest': 'Disk writes, KiB per second: busiest server',
           'disk_observer': 'Each observer', 'disk_all': 'All servers'}, both)
    table({'write_all': 'CPU per write: all hosts', 'commands': 'With reloaders: commands',
           'reload_host': 'CPU of each host', 'reload_all': 'All hosts'}, govfs.items())


def main(directory, *etcd_servers):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('fleet: terminated'))
    etcd = {n: measure_etcd(directory, etcd_servers, n) for n in SIZES if etcd_servers}
    agents = {n: measure_etcd_agents(directory, etcd_servers, n) for n in SIZES if etcd_servers}
    fleet, govfs = Fleet(os.path.realpath(directory) + '/fleet'), {}
    try:
        fleet.start()
        for n in SIZES:
            govfs[n] = fleet.measure(n)
    finally:
        if govfs:  # also if a larger size failed
            report(govfs, etcd, agents)
            sys.stdout.flush()
        fleet.cluster('down')


if __name__ == '__main__':
    main(*sys.argv[1:])
