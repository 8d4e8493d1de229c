"""soak.py: rounds of clients on all hosts, under faults, and a judge after each.

    soak.py MOUNT... TMP [SEED...]     as run_actors of lib.sh starts it

A seed draws what the clients of a round do and which faults there are: the same
seed repeats both, and what meets what is up to the machine.  Without seeds
those that failed once (the file seeds) come first, and new ones then, for
SOAK_SECONDS.  SOAK_WAYS and SOAK_FAULTS name some of each, all if
there are none.  A round that fails leaves journals and logs in SOAK_KEEP, if that names
a place.
"""
import os
import random
import time
from collections import Counter
from typing import Any, List

from client import Host
from faults import FAULTS, Cluster, schedule
from rounds import ARGS, Round, cluster_and_hosts, say
from ways import WAYS

SEEDS = [int(a) for a in ARGS]
SECONDS = float(os.environ.get('SOAK_SECONDS', 180))
ROUND = float(os.environ.get('SOAK_ROUND', 10))


def chosen(variable: str, names: List[str]) -> List[str]:
    return [n for n in names if n in os.environ.get(variable, n).split(',')]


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
        for name in [*FAULTS, '']:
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
    return Round(seed, cluster, hosts, some, faults, ROUND,
        r.choice((0.01, 0.05, 0.1)))


def main() -> None:
    os.umask(0)  # modes say whose a lock is
    cluster, hosts = cluster_and_hosts()
    table, end = Table(), time.monotonic() + SECONDS
    seeds = SEEDS[:] or kept() + [int(os.environ['GOV_SEED'])]
    while seeds:
        r = drawn(seeds.pop(0), cluster, hosts)
        usable = r.run()
        table.add(r)
        if not usable:
            break
        if not seeds and not SEEDS and time.monotonic() + ROUND < end:
            seeds.append(r.seed + 1)
    table.show()
    say('done', '')


main()
