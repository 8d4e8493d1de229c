"""pairs.py: each thing that hosts, programs and people do, beside each other one.

    pairs.py MOUNT... TMP     as run_actors of lib.sh starts it

PAIRS names two things, or one, to be tried with each; `all', or how many, drawn by
SEED.  PART=2/3 is a third of them, for runs that share one SEED; DONE=300 goes on
after so many, on a new cluster.  WITHOUT=list leaves out a thing: that one takes all
of two processors, and is tried while no other part runs.  Each pair has PAIR_SECONDS.
Meanwhile clients are judged as in soak.py, what programs do must succeed, and nobody
waits longer than a second.
"""
import itertools
import os
import random
import threading
import time
from typing import Dict, List, NamedTuple, Tuple

from client import Host, child
from faults import Cluster, Fault, Happened, leads, one
from habits import HABITS, make_many
from probe import Wait, probe, waits
from rounds import TMP, Round, cluster_and_hosts, say
from ways import WAYS

SECONDS = float(os.environ.get('PAIR_SECONDS', 4))
WAIT = 1.0  # s
PATIENCE = 10
GAP = 0.5   # s between two restarts
TEST_SEED = 841850


def took(w: Wait) -> float:
    """On a machine that has other things to do, as lib.sh's wait_for has it."""
    return min(w.real, PATIENCE * w.paced)


class Thing(NamedTuple):
    """What happens to a host, by its name in faults.py."""
    fault: str
    away: bool = False   # by promise its programs may fail; with two, everybody's
    waits: float = 0.0   # s that others may wait for it
    votes: bool = True   # else another one that is away takes the majority along


HOSTS: Dict[str, Thing] = {
    'restart': Thing('replace'),
    'stop': Thing('off', True),
    'move': Thing('move', True),
    'kill': Thing('kill', True, 2),      # an election
    'pause': Thing('stop', True, 2.5),
    'cut': Thing('cut', True, 2.5),
    'full': Thing('disk full', True, 2),
    'clock': Thing('clock'),
    'join': Thing('join'),
    'demote': Thing('observe', votes=False),
    'lead': Thing('lead'),
    'checkpoint': Thing('checkpoint'),
}
LONG = {'clock', 'demote', 'epoll', 'join', 'move', 'restart'}  # for `make pairs'
THINGS: Dict[str, Thing] = {**HOSTS, **{name: Thing(name) for name in HABITS}}


class Pair(Round):
    def __init__(self, names: Tuple[str, str], seed: int, cluster: Cluster,
            hosts: List[Host]) -> None:
        r = random.Random('%d %s %s' % (seed, *names))
        self.names, self.things = names, [THINGS[name] for name in names]
        self.leader = r.choice(cluster.hosts) # or it would be who led the last one
        first = r.choice(cluster.hosts)
        whom = [first, r.choice((first, first, r.choice(cluster.hosts)))]
        self.waits: List[Wait] = []
        super().__init__(seed, cluster, hosts, [r.choice(WAYS)(r)],
            [Fault(0, SECONDS, thing.fault, str(host), r.random())
            for thing, host in zip(self.things, whom)], SECONDS, 0.05)

    def title(self) -> str:
        longest = max(self.waits, key=took, default=None)
        return '%s on %s, %s on %s, %s: %s' % (self.names[0], self.faults[0].whom,
            self.names[1], self.faults[1].whom, self.ways[0].title(),
            'nobody waits' if longest is None else self.tell(longest))

    def tell(self, w: Wait) -> str:
        during = [h.name for h in self.happened if h.begin < w.begin +
            w.real * 1e9 and w.begin < h.end]
        return 'host %d: %s %s after %.2f s, beside %s' % (w.host, w.what,
            w.error or 'returns', w.real, ', '.join(during) or 'nothing')

    def await_voters(self) -> None:
        """Who was promoted in the last pair writes a checkpoint first: with two voters,
        a third thing would be going on."""
        until, n = time.monotonic() + 120, len(self.cluster.hosts)
        while any(self.cluster.ask(host, request='status').get('alive') != n
                for host in self.cluster.hosts):
            if time.monotonic() > until:
                self.wrong.append('not all hosts vote, since the last pair')
                return
            time.sleep(0.1)

    def begin(self) -> Tuple[Dict[int, str], Dict[int, str]]:
        self.await_voters()
        until = time.monotonic() + 10
        while self.cluster.leader() != self.leader and time.monotonic() < until:
            leads(self.cluster, self.leader, self.faults[0]._replace(seconds=0.1))
        clients, followers = super().begin()
        for host in self.hosts:
            told = '%s/probe.%d' % (self.dir, host.number)
            clients[child(lambda: probe(host, '%s/config/%s' % (host.mount,
                os.path.basename(self.dir)), TMP + '/pace', told, self.stage)
                )] = 'prober on host %d' % host.number
        return clients, followers

    def meanwhile(self) -> List[Happened]:
        happened: List[Happened] = []
        self.cluster.complaints = []
        threads = [threading.Thread(target=self.repeat, args=(f, happened))
            for f in self.faults]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return happened

    def repeat(self, f: Fault, happened: List[Happened]) -> None:
        end = time.monotonic() + f.seconds
        while time.monotonic() < end:
            left = end - time.monotonic() if f.name in HABITS else GAP
            one(self.cluster, int(f.whom), f._replace(seconds=left), happened)
            time.sleep(GAP)

    def play(self) -> None:
        try:
            super().play()
        finally:
            self.waits = [w for host in self.hosts for w in waits('%s/probe.%d' % (
                self.dir, host.number))]
            self.judge_programs()

    def judge_programs(self) -> None:
        away = [int(f.whom) for f, thing in zip(self.faults, self.things)
            if thing.away]
        silent = [int(f.whom) for f, thing in zip(self.faults, self.things)
            if thing.away or not thing.votes]
        if away and len(set(silent)) == 2:
            return  # there was no majority
        allowed = WAIT + sum(thing.waits for thing in self.things)
        self.wrong += ['host %d: %s' % (host, why)
            for host, why in self.cluster.complaints if host not in away]
        wrong = [w for w in self.waits if took(w) > allowed or
            w.error and w.host not in away]
        self.wrong += [self.tell(w) for w in wrong[:5]]


def chosen(seed: int) -> List[Tuple[str, str]]:
    every = list(itertools.combinations(THINGS, 2))
    random.Random(seed).shuffle(every)
    every = [pair for pair in every if os.environ.get('WITHOUT') not in pair]
    wanted = os.environ.get('PAIRS', '3')
    if wanted.isdigit():
        return [pair for pair in every if not LONG & set(pair)][:int(wanted)]
    names = set(wanted.split())
    if wanted != 'all' and not names <= set(THINGS):
        raise SystemExit('PAIRS: there are ' + ' '.join(THINGS))
    part, n_parts = map(int, os.environ.get('PART', '1/1').split('/'))
    done = int(os.environ.get('DONE', 0))
    # Beside the names that `list' leaves, each pair would take three times as long.
    return sorted([pair for pair in every if wanted == 'all' or names <= set(pair)],
        key=lambda pair: 'list' in pair)[part - 1::n_parts][done:]


def show(pairs: List[Pair]) -> None:
    """For each thing: beside how many, how many failed, and who waited longest."""
    say('#', '%-12s%6s%8s  longest wait' % ('thing', 'pairs', 'failed'))
    for name in THINGS:
        its = [pair for pair in pairs if name in pair.names]
        waits = [(took(w), pair) for pair in its for w in pair.waits]
        longest, pair = max(waits, key=lambda w: w[0], default=(0.0, None))
        if its:
            say('#', '%-12s%6d%8d  %.2f s  %s' % (name, len(its),
                sum(bool(pair.wrong) for pair in its), longest,
                ' + '.join(pair.names) if pair else ''))


def main() -> None:
    os.umask(0)
    # A test run tries the same few each time: what else there is, make pairs finds.
    seed = int(os.environ.get('SEED', random.randrange(10**6) if 'PAIRS' in os.environ
        else TEST_SEED))
    cluster, hosts = cluster_and_hosts()
    pairs: List[Pair] = []
    for names in chosen(seed):
        if 'list' in names:
            make_many(hosts[0].mount)
        pair = Pair(names, seed, cluster, hosts)
        pairs.append(pair)
        usable = pair.run()
        if pair.wrong:
            say('#', "again: make -C build pairs SEED=%d PAIRS='%s %s'" % (seed,
                *names))
        if not usable:
            cluster.renew()
    show(pairs)
    say('done', '')


main()
