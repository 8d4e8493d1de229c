"""soak.py: rounds of clients on all hosts, under faults, and a judge after each.

    soak.py MOUNT... TMP [SEED...]     as run_actors of lib.sh starts it

A seed draws what the clients of a round do and which faults there are: the same
seed repeats both, and what meets what is up to the machine.  Without seeds
those that failed once (the file seeds) come first, and new ones then, for
SOAK_SECONDS.  SOAK_WAYS and SOAK_FAULTS name some of each, all if
there are none.  A round that fails leaves journals and logs in SOAK_KEEP, if that names
a place.

Each round ends with one fault on its own, which aims at one of PATHS.  A run without seeds fails
if the hosts' logs show that a path never ran, unless SOAK_FAULTS leaves out its fault.
"""
import os
import random
import re
import time
from collections import Counter
from typing import Any, List, NamedTuple

from client import Host
from faults import FAULTS, Cluster, Fault, Happened, hears, play, schedule
from rounds import ARGS, Round, cluster_and_hosts, say
from ways import WAYS

SEEDS = [int(a) for a in ARGS]
SECONDS = float(os.environ.get('SOAK_SECONDS', 180))
ROUND = float(os.environ.get('SOAK_ROUND', 10))
EXTRA_ROUNDS = 12  # for paths that have not run when the time is over


class Path(NamedTuple):
    name: str
    fault: str
    whom: str
    evidence: str  # a regular expression for a host's log


PATHS = [
    Path('handover by a leader with a hung disk', 'hung locks', 'leader',
        "giving up leadership, because this host's disk is not completing"),
    Path('suspension of a large command', 'large', '1', 'applied a large command'),
    Path('recovery from the redo file', 'kill', 'leader', r'recovered \d+ commits'),
    Path('checkpoint installation', 'behind', '3', 'installed a checkpoint'),
]


def chosen(variable: str, names: List[str]) -> List[str]:
    return [n for n in names if n in os.environ.get(variable, n).split(',')]


def enabled_paths() -> List[Path]:
    return [path for path in PATHS if chosen('SOAK_FAULTS', [path.fault])]


def times_reached(cluster: Cluster, path: Path) -> int:
    n = 0
    for host in cluster.hosts:
        with open('%s/%d/log' % (cluster.directory, host), errors='replace') as f:
            n += len(re.findall(path.evidence, f.read()))
    return n


class AimedRound(Round):
    def meanwhile(self) -> List[Happened]:
        happened, paths = super().meanwhile(), enabled_paths()
        if not paths or not self.is_healthy():
            return happened
        path = paths[self.seed % len(paths)]
        fault = Fault(0, 1, path.fault, path.whom, self.seed / 1e9)
        happened += play(self.cluster, [fault], 0)
        self.wrong += self.cluster.blocked
        self.cluster.blocked.clear()
        return happened

    def is_healthy(self) -> bool:
        """Three voters or more, and every host hears the leader."""
        c, until = self.cluster, time.monotonic() + 10
        while time.monotonic() < until:
            status = c.ask(c.leader() or 1, request='status')
            if status.get('alive') == status.get('voters', 0) >= 3 and all(
                    c.pid(host) != 0 and hears(c, host) for host in c.hosts):
                return True
            time.sleep(0.1)
        return False


class Table:
    """Fault by workload: operations that returned while it lasted."""

    def __init__(self) -> None:
        self.times: Any = Counter()
        self.ops: Any = Counter()

    def add(self, r: Round) -> None:
        for h in r.happened:
            self.times[h.name] += 1
        for title, ops in r.ops.items():
            way = title.split(',')[0]
            self.ops['', way] += len(ops)
            for op in ops:
                for name in {h.name for h in r.happened
                        if h.begin < op.ret and op.call < h.end}:
                    self.ops[name, way] += 1

    def show(self) -> None:
        ways = [w.__name__ for w in WAYS]
        say('#', '%-12s%6s' % ('fault', 'times') + ''.join('%11s' % w
            for w in ways))
        for name in [*FAULTS, 'hung locks', '']:
            say('#', '%-12s%6s' % (name or 'all', self.times[name] or '') +
                ''.join('%11d' % self.ops[name, w] for w in ways))


def kept() -> List[int]:
    with open(os.path.dirname(os.path.abspath(__file__)) + '/seeds') as f:
        return [int(line) for line in f if line.strip().isdigit()]


def drawn(seed: int, cluster: Cluster, hosts: List[Host]) -> Round:
    r = random.Random(seed)
    ways = [w for w in WAYS if w.__name__ in chosen('SOAK_WAYS',
        [w.__name__ for w in WAYS])]
    some = [way(r) for way in r.sample(ways, min(3, len(ways)))]
    names = chosen('SOAK_FAULTS', list(FAULTS))
    faults = schedule(r, len(hosts), ROUND, r.sample(names, min(4, len(names))))
    return AimedRound(seed, cluster, hosts, some, faults, ROUND,
        r.choice((0.01, 0.05, 0.1)))


def main() -> None:
    os.umask(0)  # modes say whose a lock is
    cluster, hosts = cluster_and_hosts()
    table, end = Table(), time.monotonic() + SECONDS
    seeds = SEEDS[:] or kept() + [int(os.environ['GOV_SEED'])]
    extra = EXTRA_ROUNDS
    while seeds:
        r = drawn(seeds.pop(0), cluster, hosts)
        usable = r.run()
        table.add(r)
        if not usable:
            break
        if seeds or SEEDS:
            continue
        if time.monotonic() + ROUND < end:
            seeds.append(r.seed + 1)
        elif extra > 0 and not all(times_reached(cluster, p) for p in enabled_paths()):
            extra -= 1
            seeds.append(r.seed + 1)
    for path in [] if SEEDS else enabled_paths():
        n = times_reached(cluster, path)
        say(int(n == 0), 'reached %d times: %s' % (n, path.name))
    table.show()
    say('done', '')


main()
