#!/usr/bin/python3 -B
"""releases.py OTHER_BUILD: an observer's cost and the write rate, beside another release.

Run it as root, after `make -C build tests/bench/govbench`.  Each release has a cluster as in
fleet.py, whose variables apply.  BENCH_DIR (default: /var/tmp) holds the clusters.

Checkpoints and the kernel's writeback come by the clock, so pauses between rounds would inflate
their share.  The observers of both releases are therefore measured during the same
PACED_SECONDS (default: 60), with alternating writes.  The write rate has alternating rounds.
"""
import contextlib
import os
import signal
import statistics
import sys
import tempfile
import time

import fleet
from fleet import Fleet, Meter

OBSERVERS = 4
PACED_SECONDS = os.environ.get('PACED_SECONDS', '60')
IDLE_SECONDS = 5
WRITEBACK_SECONDS = 30  # the kernel's default


class ObserverDisk:
    """An ext4 of its own for the first observer, whose device counts the sectors written."""

    def __init__(self, cluster: Fleet, stack: contextlib.ExitStack) -> None:
        host, image = str(fleet.VOTERS + 1), cluster.dir + '.disk'
        self.dir = f'{cluster.dir}/{host}/state'
        fleet.output(fleet.GOV, 'checkpoint', '--state', self.dir)
        cluster.cluster('kill', host)
        fleet.output('mkfs.ext4', '-q', '-b', '4096', '-E', 'lazy_itable_init=0', '-d', self.dir,
                     image, '2G')
        fleet.output('mount', '-o', 'loop', image, self.dir)
        stack.callback(fleet.output, 'umount', '-l', self.dir)
        cluster.cluster('start', host)
        fleet.output(fleet.GOV, 'sync', '--state', self.dir)
        fleet.output(fleet.GOV, 'checkpoint', '--state', self.dir)

    def synced_kib(self) -> float:
        fleet.output('sync', '-f', self.dir)
        device = os.stat(self.dir).st_dev
        with open(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat') as counters:
            return int(counters.read().split()[6]) / 2


def row(name: str, values: list[float]) -> None:
    other, this = values
    print(f'| {name} | {fleet.show(other)} | {fleet.show(this)} | {this / other:.2f} |', flush=True)


def observer_meters(clusters: list[Fleet]) -> list[Meter]:
    return [Meter(cluster.servers()[fleet.VOTERS:]) for cluster in clusters]


def compare_idle(clusters: list[Fleet]) -> None:
    """The median ignores the seconds in which an observer writes its first checkpoint."""
    samples: list[list[float]] = [[], []]
    observers = [meter.servers for meter in observer_meters(clusters)]
    for _ in range(IDLE_SECONDS):
        meters = [Meter(servers) for servers in observers]
        time.sleep(1)
        for values, meter in zip(samples, meters):
            values += meter.per_second()
    row('Idle observer: CPU (ms per second)', [statistics.median(one) for one in samples])


def compare_paced(clusters: list[Fleet], disks: list[ObserverDisk]) -> None:
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(fleet.start_load(
            [fleet.GOVBENCH, 'fleet', PACED_SECONDS, fleet.RATE, *cluster.directories()]))
            for cluster in clusters]
        for load in loads:
            fleet.read_figures(load)
        before = [disk.synced_kib() for disk in disks]
        meters = observer_meters(clusters)
        for load in loads:
            print(file=load.stdin, flush=True)
            time.sleep(0.5 / float(fleet.RATE))
        for _ in range(WRITEBACK_SECONDS, int(PACED_SECONDS), WRITEBACK_SECONDS):
            time.sleep(WRITEBACK_SECONDS)
            for disk in disks:
                disk.synced_kib()
        for load in loads:
            fleet.read_figures(load)
        label = f'Observer at {fleet.RATE} writes per second'
        row(f'{label}: CPU (ms per second)', [statistics.mean(m.per_second()) for m in meters])
        row(f'{label}: disk writes (KiB per second)',
            [(disk.synced_kib() - kib) / int(PACED_SECONDS) for disk, kib in zip(disks, before)])
        row(f'{label}: memory (MiB)',
            [statistics.mean(map(fleet.memory_mib, m.servers)) for m in meters])


def compare_rates(clusters: list[Fleet]) -> None:
    rates: list[list[float]] = [[], []]
    costs: list[list[float]] = [[], []]
    for turn in range(fleet.ROUNDS):
        for i in (turn % 2, 1 - turn % 2):
            meter = Meter(clusters[i].servers()[:fleet.VOTERS])
            rates[i].append(clusters[i].write_rate(float(fleet.SECONDS)))
            costs[i].append(sum(meter.per_event(rates[i][-1] * float(fleet.SECONDS), None)))
    row('64 clients: writes per second', [statistics.median(one) for one in rates])
    row('64 clients: CPU of the voters (ms per write)', [statistics.median(one) for one in costs])


def main(other_build: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('releases: terminated'))
    with contextlib.ExitStack() as stack:
        top = os.path.realpath(stack.enter_context(
            tempfile.TemporaryDirectory(dir=os.environ.get('BENCH_DIR', '/var/tmp'))))
        os.chmod(top, 0o755)
        clusters = [Fleet(top + '/other', os.path.abspath(other_build)), Fleet(top + '/this')]
        for cluster in clusters:
            stack.callback(cluster.cluster, 'down')
            cluster.start()
        for cluster in clusters:
            cluster.grow(fleet.VOTERS + OBSERVERS)
            cluster.sync()
        disks = [ObserverDisk(cluster, stack) for cluster in clusters]
        print('| | Other release | This build | Ratio |')
        row('History (MiB)', [c.status(1)['history']['bytes'] / 2**20 for c in clusters])
        compare_idle(clusters)
        compare_paced(clusters, disks)
        for cluster in clusters:
            for host in range(fleet.VOTERS + 1, cluster.size + 1):
                cluster.cluster('kill', str(host))
        compare_rates(clusters)


if len(sys.argv) != 2:
    sys.exit(__doc__)
main(sys.argv[1])
