"""open_outages.py DIR SEED CYCLES: descriptors stay open across outages, checkpoints and reloads.

DIR has a cluster of three voters.  Programs on a follower each keep one file open.  In each round,
their commits time out, because the frames to or from that follower are dropped.  Meanwhile the
leader's host writes some of the files.  The third host shows what was committed, so that no read
changes what a writer may overwrite (F4).
"""
import collections
import fcntl
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor

import mounts
from clusters import BUILD, Cluster, poll_for, read
from compare.processes import attempt

KINDS = 'log', 'locked-log', 'slot', 'status', 'heartbeat'
N_PROGRAMS = 20
# One cycle has each of these once.  The last word names what may hide the results.
ROUNDS = ['lost', 'applied', 'lost reload', 'applied checkpoint']
MORE_ROUNDS = ['applied reload', 'lost checkpoint', 'lost checkpoint reload']
# A run proves little unless it has seen these results.
EXPECTED = ['lost EIO', 'applied ok', 'lost ETIMEDOUT', 'applied ETIMEDOUT']


class Program:
    """A writer with one descriptor, and the content that its file must have."""

    def __init__(self, kind: str, name: str, tops: list[str], rng: random.Random) -> None:
        self.kind, self.name, self.tops, self.rng = kind, name, tops, rng
        self.n_records = 0
        self.open()

    def open(self) -> None:
        self.name += '+'
        folder = 'ttl' if self.kind == 'heartbeat' else '.'
        self.here, self.there, self.witness = (f'{top}/{folder}/{self.name}' for top in self.tops)
        self.appends = self.kind.endswith('log')
        self.fd = os.open(self.here, os.O_WRONLY | os.O_CREAT | os.O_APPEND * self.appends)
        if self.kind == 'locked-log':
            fcntl.flock(self.fd, fcntl.LOCK_EX)
        self.content = self.attempted = ''
        self.result = self.save()
        assert self.result == 'ok', f'{self.name}: the first save fails with {self.result}'

    def record(self, writer: str) -> str:
        self.n_records += 1
        padding = '.' * self.rng.randint(0, 9) * (self.kind == 'status')
        return f'{writer}{self.n_records:06}{padding}\n'

    def take(self, record: str) -> None:
        self.content = self.content * self.appends + record

    def save(self) -> str:
        def calls() -> None:
            if self.kind == 'status':
                os.ftruncate(self.fd, 0)
            os.pwrite(self.fd, self.attempted.encode(), 0)
            os.fsync(self.fd)

        self.attempted = self.record('a')
        result = attempt(calls)
        if result == 'ok':
            self.take(self.attempted)
        return result

    def write_elsewhere(self) -> None:
        record = self.record('b')
        with open(self.there, 'a' if self.appends else 'w') as file:
            file.write(record)
        self.take(record)

    def check(self, when: str) -> None:
        content = read(self.witness)
        assert content == self.content, f'{self.name}, {when}: {content!r}, not {self.content!r}'

    def recover(self, was_applied: bool, is_hidden: bool) -> str:
        """Returns the final result of the commit that has timed out."""
        def sync() -> str:
            return attempt(os.fsync, self.fd)

        known = 'ok' if was_applied else 'EIO'
        if not is_hidden:
            poll_for(5, lambda: sync() != 'ETIMEDOUT')
        result = sync()
        assert result in (known, 'ETIMEDOUT' * is_hidden), f'{self.name}: fsync says {result}'
        errors: list[str] = []

        def saves() -> bool:
            errors.append(self.save())
            return errors[-1] == 'ok'

        assert poll_for(5, saves), f'{self.name}: each save fails with {errors[-1]}'
        errors.pop()
        # Only a hidden result gives no sign that the host has stopped waiting for it.
        assert is_hidden or len(errors) <= 1, f'{self.name}: saves fail with {errors}'
        if result != 'ok' and self.kind != 'status':
            assert errors and errors[-1] == result, f'{self.name}: no write reported {result}'
        return result


class Run:
    def __init__(self, directory: str, seed: str) -> None:
        self.cluster, self.rng = Cluster(directory, BUILD), random.Random(seed)
        leader = int(self.cluster.run(f'{os.environ["GOV_SRC"]}/examples/cluster', directory,
                                      'leader').stdout)
        self.victim, self.others = leader % 3 + 1, [leader, (leader + 1) % 3 + 1]
        self.tops = [self.cluster.path(host, f'gov/config/open{seed}')
                     for host in [self.victim, *self.others]]
        os.makedirs(f'{self.tops[0]}/ttl')
        os.setxattr(f'{self.tops[0]}/ttl', 'gov.lifetime', b'ttl=1h')
        self.programs = [Program(KINDS[i % len(KINDS)], f'{KINDS[i % len(KINDS)]}{i}', self.tops,
                                 random.Random(f'{seed} {i}')) for i in range(N_PROGRAMS)]
        self.seen: collections.Counter[str] = collections.Counter()

    def drop(self, direction: str, is_on: bool) -> None:
        self.cluster.debug(self.victim, 'fault', f'net_drop_{direction}', -is_on)

    def n_proposed(self) -> int:
        return self.cluster.metrics(self.victim)['commands_proposed']

    def n_checkpoints(self) -> int:
        return self.cluster.log(self.victim).count('installed a checkpoint')

    def time_out(self, are_applied: bool) -> None:
        """Afterwards the follower is partitioned."""
        first, second = ('in', 'out') if are_applied else ('out', 'in')
        goal = self.n_proposed() + N_PROGRAMS
        self.drop(first, True)
        with ThreadPoolExecutor(N_PROGRAMS) as pool:
            saves = [pool.submit(program.save) for program in self.programs]
            poll_for(5, lambda: self.n_proposed() >= goal or any(save.done() for save in saves))
            if not are_applied:
                self.drop(second, True)
        self.drop(second, True)
        for program, save in zip(self.programs, saves):
            program.result = save.result()
            assert program.result in ('ETIMEDOUT', 'EROFS'), f'{program.name}: {program.result}'

    def discard_entries(self) -> None:
        """As in order/checkpoints.sh."""
        for n in range(16):
            if n >= 14:
                for host in self.others:
                    self.cluster.gov('checkpoint', '--state',
                                     self.cluster.path(host, 'state')).check_returncode()
            with open(f'{self.tops[1]}/big', 'wb') as file:
                file.write(self.rng.randbytes(900_000))

    def reconnect(self, reloads: bool) -> None:
        if reloads:  # that also resets the faults
            self.cluster.do('restart', self.victim)
        else:
            self.drop('out', False)
            self.drop('in', False)
        assert poll_for(10, lambda: attempt(os.chmod, self.tops[0], 0o755) == 'ok')
        mounts.sync(*self.tops)

    def play(self, fate: str, *hiders: str) -> None:
        n_checkpoints = self.n_checkpoints()
        self.time_out(fate == 'applied')
        # On a busy machine, a save may begin when the host knows of the outage already.
        refused = [program for program in self.programs if program.result == 'EROFS']
        waiting = [program for program in self.programs if program not in refused]
        for program in refused:
            attempt(os.close, program.fd)
        os.chmod(self.tops[1], 0o755)  # follows the commands that the leader has received
        mounts.sync(*self.tops[1:])
        applied = [p for p in waiting if read(p.witness).endswith(p.attempted)]
        for program in applied:
            program.take(program.attempted)
        for program in self.rng.sample(waiting, len(waiting) * 2 // 3):
            program.write_elsewhere()
        if 'checkpoint' in hiders:
            self.discard_entries()
        self.reconnect('reload' in hiders)
        assert self.n_checkpoints() == n_checkpoints + ('checkpoint' in hiders)
        for program in waiting:
            program.check('after the outage')
        for program in waiting:
            result = program.recover(program in applied, bool(hiders))
            self.seen[f'{"applied" if program in applied else "lost"} {result}'] += 1
        for program in refused:
            program.open()
        mounts.sync(*self.tops[1:])
        for program in self.programs:
            program.check('after the next save')


def main(directory: str, seed: str, n_cycles: str) -> None:
    run = Run(directory, seed)
    rounds = ROUNDS if n_cycles == '1' else ROUNDS + MORE_ROUNDS
    for _ in range((int(n_cycles) + 1) // 2):
        for words in run.rng.sample(rounds, len(rounds)):
            print(f'# {words}', flush=True)
            run.play(*words.split())
    print(f'# seed {seed}:', ', '.join(f'{run.seen[result]} {result}' for result in EXPECTED))
    assert all(run.seen[result] for result in EXPECTED), 'some results were never seen'


if __name__ == '__main__':
    main(*sys.argv[1:])
