"""random_outages.py DIR SEED CYCLES: random saves meet outages, refusals and reloads.

DIR has a cluster of two voters.  Many programs on host 1 each save a file of their own, one call
in each round, so that they share the cost of an outage.  Conditions change only between rounds.
Each call that succeeds is also made on a local disk, which so has the content that the program
expects.  The model says which calls must or may fail, and when that content is published.  After
each round, both hosts must show the published content.
"""
import collections
import contextlib
import enum
import os
import random
import re
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import mounts
from clusters import BUILD, Cluster, poll_for, read
from compare.processes import Calls, Processes, attempt

N_PROGRAMS = 48
WRITER, READER = 1, 2
COMMITS = 'fsync', 'close'
# One cycle has each of these once.  A sudden outage begins with commits under way.
TROUBLES = ['sudden', 'outage reload', 'validator', 'validator reload', 'quota', 'quota reload',
            'reload', 'reload']
# A run proves little unless it has seen these results.
EXPECTED = ['write EROFS', 'ftruncate EROFS', 'fsync EROFS', 'close EROFS', 'write EDQUOT',
            'fsync EINVAL', 'close EINVAL', 'repeated write ok', 'repeated fsync ok']


class State(enum.Enum):
    CLOSED = enum.auto()
    CLEAN = enum.auto()       # open, with nothing to commit
    DIRTY = enum.auto()
    INCOMPLETE = enum.auto()  # an overwrite whose last write failed for lack of a quorum
    REFUSED = enum.auto()     # a validator or the quota has refused the commit
    DISCARDED = enum.auto()   # a write was refused, and took the uncommitted writes with it
    UNKNOWN = enum.auto()     # the commit has timed out


def content_of(path: str) -> bytes | None:
    try:
        with open(path, 'rb') as file:
            return file.read()
    except FileNotFoundError:
        return None


class Program:
    """A process that saves one file again and again, and the model of that file."""

    def __init__(self, name: str, seed: str, tops: list[str]) -> None:
        self.name, self.rng = name, random.Random(f'{seed} {name}')
        self.here, self.there, self.disk = (Calls(f'{top}/{name}') for top in tops)
        for place in self.here, self.disk:
            os.makedirs(place.at('d'))
        self.process = Processes(self.here.top, self.there.top, '000')
        self.is_watched = self.rng.random() < 0.5  # a local reader changes what govfsd caches
        self.state, self.flags, self.is_creator = State.CLOSED, '', False
        self.replaces = False  # the save has created, emptied or shortened the file
        self.published: bytes | None = None
        self.deleted: bytes | None = None  # the content at the last unlink
        self.failed = ''  # the call to repeat
        self.refusal = ''  # the error that has led to REFUSED or DISCARDED
        self.close_error = ''  # F13: the next fsync repeats it, unless a commit has followed
        self.log: list[str] = []

    def written(self) -> bytes:
        return content_of(self.disk.at('f')) or b''

    def choose(self) -> str:
        rng = self.rng
        if self.state == State.UNKNOWN:
            return 'fsync 1'  # O5: only this descriptor can learn the result
        if self.failed and rng.random() < 0.8:
            return self.failed
        if self.state == State.CLOSED:
            if self.published is None:
                return f'open 1 f {rng.choice(["wct", "wc", "uct"])}'
            flags = rng.choice(['wct', 'wt', 'ut', 'w', 'u', 'wa', ''])
            return f'open 1 f {flags}' if flags else 'unlink f'
        if self.state == State.REFUSED:  # continued.py covers the other writes
            return rng.choice(['close 1', 'fsync 1'] + ['ftruncate 1 0'] * ('a' not in self.flags))
        if self.failed:
            return rng.choice(['close 1', 'fsync 1', 'kill'])
        text = ''.join(rng.choices('123456789x', k=rng.randint(1, 4)))
        if 'a' in self.flags:
            return rng.choice([f'write 1 {text}'] * 3 + ['close 1'])
        size = rng.randint(0, len(self.written()) + 1)
        calls = {f'write 1 {text}': 8, f'pwrite 1 {text} {size}': 3, 'ftruncate 1 0': 2,
                 f'ftruncate 1 {size + 1}': 2, 'fsync 1': 5, 'close 1': 4, 'kill': 1,
                 'read 1': 2 * ('u' in self.flags)}
        return rng.choices(list(calls), list(calls.values()))[0]

    def commit_results(self, troubles: set[str]) -> set[str]:
        if self.state == State.CLEAN:
            return {'ok'}
        if 'sudden' in troubles:
            return {'EROFS', 'ETIMEDOUT'}
        if 'outage' in troubles or self.state == State.INCOMPLETE:
            return {'EROFS'}
        new, old = self.written(), self.published or b''
        errors = set()
        if 'validator' in troubles and not re.fullmatch(b'[1-9]+', new):
            errors.add('EINVAL')
        if 'quota' in troubles and len(new) > len(old):
            errors.add('EDQUOT')
        return errors if errors and new != old else errors | {'ok'}

    def allowed_results(self, call: str, troubles: set[str]) -> set[str]:
        if call == 'kill':
            return {'ok'}
        if call == 'read':
            return {self.disk.read('1')}
        if self.state == State.DISCARDED:
            return {self.refusal}
        if self.state == State.UNKNOWN:
            return {'ETIMEDOUT'} if 'outage' in troubles else {'EIO'} if call == 'close' else {
                'EIO', 'ok'}
        if self.state == State.REFUSED and call == 'close':
            return {self.refusal}
        if self.state == State.REFUSED:  # as on a disk, fsync may report a loss only once
            return {self.refusal, 'EROFS' if 'outage' in troubles and call != 'fsync' else 'ok'}
        if call in COMMITS:
            return self.commit_results(troubles)
        if 'outage' in troubles:
            return {'EROFS'}
        return {'ok', 'EDQUOT'} if 'quota' in troubles and call != 'unlink' else {'ok'}

    def repeats_close_error(self, result: str) -> bool:
        error, self.close_error = self.close_error, ''
        return result == error and self.written() == self.published

    def succeed(self, call: str, arguments: list[str]) -> None:
        if call in COMMITS:
            if self.state != State.REFUSED:
                self.state, self.replaces, self.published = State.CLEAN, False, self.written()
            return
        if call == 'ftruncate' and int(arguments[1]) < max(len(self.written()), 1):
            self.replaces = True
        getattr(self.disk, call)(*arguments)
        if call == 'unlink':
            self.deleted, self.published = self.published, None
        elif call == 'open':
            self.flags, self.is_creator = arguments[2], self.published is None
            self.replaces = 't' in self.flags or self.is_creator
            self.state = State.DIRTY if self.replaces else State.CLEAN
        else:
            self.state = State.DIRTY

    def fail(self, call: str, error: str) -> None:
        if self.state == State.INCOMPLETE and call in COMMITS:
            self.state, self.refusal = State.DISCARDED, error
        if self.state != State.DIRTY:
            return
        if error == 'ETIMEDOUT':
            self.state = State.UNKNOWN
        elif error != 'EROFS':
            self.state, self.refusal = State.REFUSED if call in COMMITS else State.DISCARDED, error
        elif call in ('write', 'pwrite') and self.replaces:
            self.state = State.INCOMPLETE
        if error == 'EINVAL' and self.is_creator and not self.published:
            self.undo_create()

    def undo_create(self) -> None:
        """F11: a rejection removes the empty new file, and can put the deleted one back."""
        mounts.sync(self.there.top)
        self.published = self.deleted if os.path.exists(self.there.at('f')) else None

    def end_save(self) -> None:
        """The disk forgets what was not published."""
        self.disk.close('1')
        os.unlink(self.disk.at('f'))
        if self.published is not None:
            with open(self.disk.at('f'), 'wb') as file:
                file.write(self.published)
        self.state, self.failed = State.CLOSED, ''

    def step(self, line: str, troubles: set[str]) -> str:
        """Makes the call, and describes its result."""
        call, *arguments = line.split()
        allowed, is_repeated = self.allowed_results(call, troubles), line == self.failed
        result = self.process.do(f'a {line}')
        self.log.append(f'{line}: {result} ({self.state.name}; {" ".join(sorted(troubles))})')
        if call == 'fsync' and self.repeats_close_error(result) and 'ok' in allowed:
            result = 'ok'
        elif call == 'close' and result != 'ok':
            self.close_error = result
        elif call == 'kill' and self.state in (State.REFUSED, State.DISCARDED):
            self.close_error = self.refusal
        assert result in allowed, f'expected {" or ".join(sorted(allowed))}'
        self.failed = line if result.startswith('E') else ''
        if call == 'kill':
            self.process = Processes(self.here.top, self.there.top, '000')
        elif self.failed:
            self.fail(call, result)
        elif call != 'read':
            self.succeed(call, arguments)
        if call in ('close', 'kill') and self.state != State.CLOSED:
            self.end_save()
        elif call == 'write' and 'a' in self.flags and result == 'ok':
            self.step('fsync 1', troubles)  # or a timer would commit the append
        return f'{"repeated " * is_repeated}{call} {result}'

    def learn_result(self) -> None:
        """O5: fsync comes to tell the result, and check() then compares it with the content."""
        assert poll_for(5, lambda: self.process.do('a fsync 1') != 'ETIMEDOUT'), 'no result'
        self.step('fsync 1', set())
        if self.state == State.UNKNOWN:
            self.step('close 1', set())

    def check(self) -> None:
        # F12: the writer's kernel already has the name of a new file.
        is_creating = self.published is None and self.state != State.CLOSED
        for place in [self.there] + [self.here] * (self.is_watched and not is_creating):
            content = content_of(place.at('f'))
            assert content == self.published, f'{place.top} has {content!r}, not {self.published!r}'

    @contextlib.contextmanager
    def reporting(self) -> Iterator[None]:
        try:
            yield
        except AssertionError as error:
            sys.exit('\n'.join([f'{self.name}:', *self.log[-14:], str(error)]))


class Run:
    def __init__(self, directory: str, seed: str) -> None:
        self.cluster = Cluster(directory, BUILD)
        self.here, self.there = (self.cluster.path(host, f'gov/config/seed{seed}')
                                 for host in (WRITER, READER))
        tops = [self.here, self.there, f'{directory}/../disk{seed}']
        self.programs = [Program(f'p{i}', seed, tops) for i in range(N_PROGRAMS)]
        self.troubles: set[str] = set()
        self.seen: collections.Counter[str] = collections.Counter()

    def settle(self) -> None:
        """A change without effect follows the commits of its host that nobody waits for."""
        assert poll_for(10, lambda: attempt(os.chmod, self.here, 0o755) == 'ok')
        mounts.sync(self.there, self.here)

    def play(self, n_rounds: int) -> None:
        for _ in range(n_rounds):
            for program in self.programs:
                with program.reporting():
                    self.seen[program.step(program.choose(), self.troubles)] += 1
            if 'outage' not in self.troubles:
                self.settle()
            for program in self.programs:
                with program.reporting():
                    program.check()

    def partition(self, is_on: bool) -> None:
        """The reader drops the frames, because a reload of the writer would reset its faults."""
        for direction in 'in', 'out':
            self.cluster.debug(READER, 'fault', f'net_drop_{direction}', -is_on)

    def await_refusals(self) -> None:
        assert poll_for(5, lambda: not read(f'{self.here}/../../.gov/health').startswith('ok'))
        assert poll_for(10, lambda: attempt(os.chmod, self.here, 0o755) == 'EROFS')

    def sync_at_once(self, programs: list[Program]) -> None:
        def sync(program: Program) -> str:
            with program.reporting():
                return program.step('fsync 1', {'sudden'})

        with ThreadPoolExecutor(N_PROGRAMS) as pool:
            self.seen.update(pool.map(sync, programs))

    def having(self, state: State) -> list[Program]:
        return [program for program in self.programs if program.state == state]

    def set_trouble(self, trouble: str, is_on: bool) -> None:
        if trouble in ('outage', 'sudden'):
            self.partition(is_on)
        elif trouble == 'quota':
            self.cluster.gov('quota', '--bytes', 1 if is_on else 'none',
                             self.here).check_returncode()
        elif trouble == 'validator' and is_on:
            os.setxattr(self.here, 'gov.check', b'json')
        elif trouble == 'validator':
            os.removexattr(self.here, 'gov.check')

    def disturb(self, trouble: str, *more: str) -> None:
        self.set_trouble(trouble, True)
        if trouble == 'sudden':
            self.sync_at_once(self.having(State.DIRTY)[::2])
        self.troubles = {'outage' if trouble == 'sudden' else trouble}
        for reloads in [trouble == 'reload'] + [True] * len(more):
            if reloads:
                self.cluster.do('restart', WRITER)
            if 'outage' in self.troubles:
                self.await_refusals()
            else:
                self.settle()
            self.play(2)
        self.set_trouble(trouble, False)
        self.troubles = set()
        self.settle()
        for program in self.having(State.UNKNOWN):
            with program.reporting():
                program.learn_result()


def main(directory: str, seed: str, n_cycles: str) -> None:
    run, rng = Run(directory, seed), random.Random(seed)
    try:
        run.play(5)
        for _ in range(int(n_cycles)):
            for trouble in rng.sample(TROUBLES, len(TROUBLES)):
                run.disturb(*trouble.split())
                run.play(4)
    finally:
        for program in run.programs:
            if program.process.pids:
                program.process.do('a kill')
    print(f'# seed {seed}: {run.seen.total()} calls;',
          ', '.join(f'{run.seen[result]} {result}' for result in EXPECTED))
    assert all(run.seen[result] for result in EXPECTED), 'some results were never seen'


if __name__ == '__main__':
    main(*sys.argv[1:])
