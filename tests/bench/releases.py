#!/usr/bin/python3 -B
"""releases.py [COMMIT | BUILD_DIR]: the main rows of this build, beside those of another release.

Run it as root: `make -C build bench-releases [PREVIOUS=...]`.  A commit (default: the last one in
tests/releases) is first built with CFLAGS.  Do not pass a directory of tests/build-release, whose
programs are not optimized.

The two builds take turns, and the one that goes first alternates.  A ratio is the geometric mean
of the rounds' ratios, this build to the other, with two standard errors.  A row about
the longest or largest value shows the maximum of the rounds; the others show the median.

PARTS (default: fresh full latency reads locks etcd observer), ROUNDS (8), SECONDS_EACH (2),
HISTORY_MIB (32, the budget), OBSERVERS (4), PACED_SECONDS (8 for each round of the observers),
BENCH_DIR (/var/tmp).
With MAX_ROUNDS, a comparison continues after ROUNDS until its errors are within 5%, but starts no
extra round after it has run for MAX_SECONDS.
The part "etcd" needs etcd's client: run `examples/deps bench`.
"""
import collections
import concurrent.futures
import contextlib
import functools
import itertools
import math
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import fleet
from fleet import Fleet, Meter

SOURCE = os.path.realpath(fleet.HERE + '/../..')
PARTS = (os.environ.get('PARTS') or 'fresh full latency reads locks etcd observer').split()
ROUNDS = int(os.environ.get('ROUNDS') or 8)
MAX_ROUNDS = max(ROUNDS, int(os.environ.get('MAX_ROUNDS') or 0))
MAX_SECONDS = float(os.environ.get('MAX_SECONDS') or math.inf)
SECONDS = os.environ.get('SECONDS_EACH') or '2'
HISTORY_BYTES = int(os.environ.get('HISTORY_MIB') or 32) << 20
OBSERVERS = int(os.environ.get('OBSERVERS') or 4)
PACED_SECONDS = os.environ.get('PACED_SECONDS') or '8'
FILL_SECONDS = 600
FLUSH_SECONDS = 5.5  # until a host has flushed its commit buffer

Figures = dict[str, float]


def run_load(*command: str) -> Figures:
    lines = fleet.output('env', 'GOVBENCH_UID=65534', *command).splitlines()
    figures = {name: float(value) for name, value in map(str.split, lines)}
    if 'errors' in figures:
        sys.exit(f'releases: {figures["errors"]:.0f} writes failed')
    return figures


class Cluster(Fleet):
    """Three voters with the 1,000 files of the shared load."""

    def start(self) -> None:
        self.cluster('up', str(fleet.VOTERS))
        self.leader = int(self.cluster('leader'))
        os.mkdir(self.directories()[0])
        self.sync()
        self.files('fill', '1000')
        self.gov('quota', '--history', str(HISTORY_BYTES), self.dir + '/1/gov')
        self.sync()

    def gov(self, *args: str) -> str:
        """The release's own program, because what it looks at affects the daemon's later work."""
        return fleet.output(self.build + '/gov', *args)

    def sync(self) -> None:
        for directory in self.directories():
            self.gov('sync', directory.removesuffix('/config/fleet'))

    def files(self, *load: str) -> Figures:
        return run_load(fleet.GOVBENCH, *load, *self.directories()[:fleet.VOTERS])

    def keys(self, *load: str) -> Figures:
        return run_load(fleet.HERE + '/peers', self.dir, 'etcdbench', *load,
                        *self.cluster('etcd').split())

    def fill_history(self, load: Callable[[], Figures]) -> None:
        deadline = time.monotonic() + FILL_SECONDS
        while self.status(1)['history']['bytes'] < 0.97 * HISTORY_BYTES:
            if time.monotonic() > deadline:
                sys.exit(f'releases: history is not full after {FILL_SECONDS} s; lower HISTORY_MIB')
            load()

    def gateways(self) -> list[list[int]]:
        pids = []
        for host in range(1, fleet.VOTERS + 1):
            with contextlib.suppress(FileNotFoundError), open(f'{self.dir}/{host}/etcd.pid') as f:
                pids.append([int(f.read())])
        return pids

    def throughput(self, label: str, load: Callable[[], Figures]) -> Figures:
        fleet.output('sync', '-f', self.dir)
        meter = Meter(self.servers() + self.gateways())
        got = load()
        if got['rate'] == 0:
            sys.exit(f'releases: {label}: no write finished; raise SECONDS_EACH')
        figures = {'writes per second': got['rate'],
                   'CPU of the servers (ms per write)':
                       sum(meter.per_event(got['rate'] * float(SECONDS), None)),
                   'largest heap of a govfsd (MiB)': self.largest_heap_mib()}
        if 'max' in got:
            figures['longest write (ms)'] = got['max'] / 1e3
        return {f'{label}: {name}': value for name, value in figures.items()}

    def largest_heap_mib(self) -> float:
        return max(fleet.memory_mib([int(self.cluster('pid', str(host)))])
                   for host in range(1, fleet.VOTERS + 1))

    def watched_writes(self, label: str) -> Figures:
        return self.throughput(label, lambda: self.files('watched', SECONDS, '64'))


@contextlib.contextmanager
def running_cluster(top: str, build: str) -> Iterator[Cluster]:
    cluster = Cluster(tempfile.mkdtemp(dir=top), build)
    os.chmod(cluster.dir, 0o755)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.cluster('down')
        shutil.rmtree(cluster.dir)


def log_ratios(other: list[float], this: list[float]) -> list[float]:
    return [math.log(new / old) for old, new in zip(other, this)] if min(other + this) > 0 else []


def format_ratio(other: list[float], this: list[float]) -> str:
    logs = log_ratios(other, this)
    if not logs:
        return ''
    ratio = math.exp(statistics.mean(logs))
    return f'{ratio:.2f}' + (f' ±{ratio * fleet.error_of(logs):.2f}' if len(logs) > 1 else '')


def is_extreme(label: str) -> bool:
    return 'longest' in label or 'largest' in label


def compare(measure: Callable[[int], Figures]) -> None:
    """measure(0) runs one round on the other release, and measure(1) on this build."""
    rows: dict[str, tuple[list[float], list[float]]] = collections.defaultdict(lambda: ([], []))
    deadline = time.monotonic() + MAX_SECONDS
    for turn in range(MAX_ROUNDS):
        is_precise = all(is_extreme(label) or fleet.error_of(log_ratios(*sides)) <= 0.05
                         for label, sides in rows.items())
        if turn >= ROUNDS and (is_precise or time.monotonic() > deadline):
            break
        for side in (turn % 2, 1 - turn % 2):
            for label, value in measure(side).items():
                rows[label][side].append(value)
    for label, sides in rows.items():
        summarize = max if is_extreme(label) else statistics.median
        other, this = (fleet.show(summarize(values)) for values in sides)
        print(f'| {label} | {other} | {this} | {format_ratio(*sides)} |', flush=True)


def compare_fresh(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    def fresh(side: int) -> Figures:
        with running_cluster(top, builds[side]) as cluster:
            return cluster.watched_writes('Watched files, new cluster')

    compare(fresh)


def compare_full(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    for cluster in clusters:
        cluster.fill_history(lambda cluster=cluster: cluster.files('shared', SECONDS, '64'))
    compare(lambda side: clusters[side].watched_writes('Watched files, full history'))


def compare_latency(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    def one_client(side: int) -> Figures:
        got = run_load(fleet.GOVBENCH, 'put', SECONDS, '1', clusters[side].directories()[0])
        return {'One client at a follower: median latency (ms)': got['p50'] / 1e3}

    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    compare(one_client)


def compare_reads(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    """govfsd's loop is pinned to one core, and the reader to the same or to another."""
    def read(side: int, placement: str, core: int) -> Figures:
        def load(kind: str) -> Figures:
            return run_load('taskset', '-c', str(core), fleet.GOVBENCH, kind, SECONDS,
                            clusters[side].directories()[0])

        latency = load('read')['read_p50']
        meter = Meter([[pids[side]]])
        paced = load('paced-read')
        return {f'Read from {placement}: median latency (µs)': latency,
                f'One read each ms from {placement}: median latency (µs)': paced['p50'],
                f'One read each ms from {placement}: CPU of govfsd (ms per second)':
                    meter.per_second()[0]}

    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    pids = [int(each.cluster('pid', str(each.leader % fleet.VOTERS + 1))) for each in clusters]
    cores = sorted(os.sched_getaffinity(0))
    for pid in pids:
        os.sched_setaffinity(pid, cores[:1])
    for placement, core in zip(("govfsd's core", 'another core'), cores):
        compare(functools.partial(read, placement=placement, core=core))


def compare_locks(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    def lock_and_unlock(side: int) -> Figures:
        follower = clusters[side].directories()[0]
        got = {load: run_load(fleet.GOVBENCH, load, SECONDS, follower)['p50']
               for load in ('flock', 'fcntl', 'open-flock')}
        fleet.record('locks', ('previous', 'govfs')[side], next(numbers[side]), got)
        return {f'Lock and unlock at a follower, {load}: median latency (µs)': latency
                for load, latency in got.items()}

    numbers = [itertools.count(1) for _ in builds]
    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    compare(lock_and_unlock)


def compare_etcd(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    def puts(side: int, connections: str) -> Figures:
        return clusters[side].throughput(
            f"etcd's clients, {connections} connections, full history",
            lambda: clusters[side].keys('shared', SECONDS, '64', connections))

    def pause(side: int) -> Figures:
        cluster = clusters[side]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(run_load, fleet.GOVBENCH, 'gap', SECONDS, cluster.directories()[0])
            cluster.keys('shared', SECONDS, '64', '3')
        return {"One writer beside etcd's clients: longest pause (ms)": writer.result()['gap']}

    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    for cluster in clusters:
        cluster.cluster('etcd')
        cluster.fill_history(lambda cluster=cluster: cluster.keys('shared', SECONDS, '64', '3'))
    compare(lambda side: puts(side, '64'))
    compare(lambda side: puts(side, '3'))
    compare(pause)


def observer_meter(cluster: Cluster) -> Meter:
    return Meter(cluster.servers()[fleet.VOTERS:])


def compare_paced(clusters: list[Cluster], label: str, n_watchers: int) -> None:
    """Ten writes per second, with a watcher on the first hosts.  CPU time excludes idle use."""
    def paced(side: int) -> Figures:
        meter = observer_meter(clusters[side])
        print(file=loads[side].stdin, flush=True)
        writes = fleet.read_figures(loads[side])['writes']
        used = meter.per_event(writes, idle[side])
        return {f'{label}: CPU (ms per write)': statistics.mean(used),
                f'{label}: memory (MiB)': statistics.mean(map(fleet.memory_mib, meter.servers))}

    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(fleet.start_load(
            [fleet.GOVBENCH, 'fleet', PACED_SECONDS, fleet.RATE,
             *cluster.directories()[:n_watchers]])) for cluster in clusters]
        for load in loads:
            fleet.read_figures(load)
        time.sleep(FLUSH_SECONDS)  # or the last writes would count as idle use
        meters = [observer_meter(cluster) for cluster in clusters]
        time.sleep(float(PACED_SECONDS))
        idle = [meter.per_second() for meter in meters]
        compare(paced)


def compare_observers(top: str, builds: list[str], stack: contextlib.ExitStack) -> None:
    def idle(side: int) -> Figures:
        meter = observer_meter(clusters[side])
        time.sleep(float(SECONDS))
        return {'Idle observer: CPU (ms per second)': statistics.mean(meter.per_second())}

    clusters = [stack.enter_context(running_cluster(top, build)) for build in builds]
    for cluster in clusters:
        cluster.grow(fleet.VOTERS + OBSERVERS)
        cluster.sync()  # gov has now run on every host, as in any real fleet
    compare_paced(clusters, 'Observer that does not use the file', 1)
    compare_paced(clusters, 'Observer that reads each change', fleet.VOTERS + OBSERVERS)
    compare(idle)


def build_commit(commit: str, top: str) -> str:
    source = top + '/previous'
    os.mkdir(source)
    fleet.output('git', '-C', SOURCE, 'archive', '-o', source + '.tar', commit)
    fleet.output('tar', '-C', source, '-xf', source + '.tar')
    subprocess.run([source + '/examples/build', source + '/build'], check=True, stdout=sys.stderr)
    return source + '/build'


def last_release() -> str:
    with open(SOURCE + '/tests/releases') as releases:
        return releases.readlines()[-1].split()[1]


def print_heading(builds: list[str]) -> None:
    with open('/proc/cpuinfo') as info:
        model = next((line.split(':', 1)[1].strip() for line in info
                      if line.startswith('model name')), os.uname().machine)
    other, this = (fleet.output(build + '/govfsd', '--version').split()[1] for build in builds)
    print(f'{os.cpu_count()} cores ({model}), Linux {os.uname().release}, '
          f'load before {os.getloadavg()[0]:.2f}')
    print(f'Medians of at least {ROUNDS} rounds of {SECONDS} s; '
          f'history budget {HISTORY_BYTES >> 20} MiB\n')
    print(f'| | {other} | This build ({this}) | Ratio |\n|---|---:|---:|---:|', flush=True)


def main(args: list[str]) -> None:
    parts = {'fresh': compare_fresh, 'full': compare_full, 'latency': compare_latency,
             'reads': compare_reads, 'locks': compare_locks, 'etcd': compare_etcd,
             'observer': compare_observers}
    if len(args) > 1 or any(arg.startswith('-') for arg in args) or not set(PARTS) <= set(parts):
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('releases: terminated'))
    if 'etcd' in PARTS:
        subprocess.run([fleet.HERE + '/peers'], check=True)
    with tempfile.TemporaryDirectory(dir=os.environ.get('BENCH_DIR', '/var/tmp')) as top:
        top = os.path.realpath(top)
        os.chmod(top, 0o755)
        other = args[0] if args else last_release()
        builds = [os.path.abspath(other) if os.path.isdir(other) else build_commit(other, top),
                  fleet.BUILD]
        print_heading(builds)
        for part in PARTS:
            with contextlib.ExitStack() as stack:
                parts[part](top, builds, stack)


main(sys.argv[1:])
