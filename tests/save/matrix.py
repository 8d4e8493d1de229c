"""Every writer, with every outcome, seen by every watcher on every kind of host.

A cell is one writer (writers.py) with one outcome, in a directory of its own.  The writer runs
on host 1, while the watchers (watchers.py) run on host 1, on another voter and on an observer.

A save that succeeds is also made on the local disk, which is the oracle: each host must have the
files that the disk has, and each watcher that ends with the new content there must do so on every
host (W4).  After a save that fails, every host and every watcher must have the previous file (F11).
The exception is a kill, or a refusal without a validator, of a writer that deletes the old file
first; the same failure on the disk shows whether it does.  No watcher may ever read a part of the
new content, or content that was refused.  deletions.py has the programs that delete on purpose.

    SAVE_WRITERS, SAVE_WATCHERS, SAVE_OUTCOMES   select by name, separated by commas (default: all)
    SAVE_ROUNDS                                  saves per cell (default: 1)
    SAVE_PATIENCE                                seconds until a cell has failed (default: 60)
    SAVE_STRACE=DIR                              record each writer's system calls in DIR

On the writer's host, one watcher's read causes an event for all of them.  To see how a watcher
fares alone, select only that one.

To extend the matrix, add a row to WRITERS, WATCHERS or OUTCOMES.
"""
import collections
import concurrent.futures
import dataclasses
import fcntl
import itertools
import os
import string
import subprocess
import sys
import termios
import time

import mounts
import watchers
import writers

WRITERS_HOST, DISK = "the writer's host", 'the local disk'
PATIENCE_S = float(os.environ.get('SAVE_PATIENCE', 60))
CONCURRENT_SAVES = 4
HAS_DEADLINES = os.environ.get('GOV_DEADLINES', '1') == '1'


def document(size):
    """JSON of about that many bytes; large enough that most tools need several writes."""
    return b'[\n' + b''.join(b'"line %06d",\n' % i for i in range(size // 15)) + b'"end"]\n'


OLD = b'["old"]\n'
OLD_MODE = 0o640
NEW = document(24 << 10)
VALIDATE = 'setfattr -n gov.check -v "*.json: json, *.json: nonempty" "$DIR"'
QUOTA = 'gov quota "$DIR" --bytes 16K'
TOO_LARGE = document(300 << 10)  # save.sh sets max_file


@dataclasses.dataclass
class Outcome:
    succeeds: bool
    content: bytes = NEW
    # A command that sets up the directory on govfs.
    rules: str = ''
    has_old_file: bool = True
    # A watcher that must end with the new content even if it does not on the disk.
    also_wakes: str = ''
    # govfs puts back an old file that the writer has deleted.
    is_undone: bool = True


OUTCOMES = {
    'accepted': Outcome(True),
    'validated': Outcome(True, rules=VALIDATE),
    'created': Outcome(True, has_old_file=False),
    'renamed': Outcome(True, rules='setfattr -n gov.deliver -v rename "$DIR"',
                       also_wakes='moved_to'),
    'rejected': Outcome(False, NEW + b'}\n', VALIDATE),
    'rejected-empty': Outcome(False, b'', VALIDATE),
    'rejected-no-history': Outcome(False, NEW + b'}\n',
                                   VALIDATE + ' && setfattr -n gov.keep -v 0 "$DIR"'),
    'over-quota': Outcome(False, rules=QUOTA, is_undone=False),
    'over-quota-validated': Outcome(False, rules=f'{VALIDATE} && {QUOTA}'),
    'too-large': Outcome(False, TOO_LARGE, is_undone=False),
    'too-large-validated': Outcome(False, TOO_LARGE, VALIDATE),
    'killed': Outcome(False, rules=VALIDATE, is_undone=False),
}


def selected(variable, names):
    chosen = os.environ.get(variable, '').split(',')
    if chosen == ['']:
        return list(names)
    unknown = set(chosen) - set(names)
    if unknown:
        sys.exit(f'{variable}: unknown name {", ".join(unknown)}; choose from {", ".join(names)}')
    return chosen


def wait_until(condition, seconds=120):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def write_file(path, content):
    with open(path, 'wb') as file:
        file.write(content)


def concurrently(function, items):
    with concurrent.futures.ThreadPoolExecutor(CONCURRENT_SAVES) as pool:
        return list(pool.map(function, items))


class Place:
    """A mount or the local disk, and the watchers there."""
    fence_numbers = itertools.count()

    def __init__(self, root):
        self.root = root
        self.fences = f'{root}/config/save/fences'
        self.watchers = []

    def write_fence(self):
        """A fence is a file that raises each of the events that watchers subscribe to."""
        name = f'{next(self.fence_numbers)}.json'
        write_file(f'{self.fences}/{name}', b'1')
        write_file(f'{self.fences}/{name}.new', b'2')
        os.rename(f'{self.fences}/{name}.new', f'{self.fences}/{name}')
        return name

    def has_reported(self, watcher, fences, seconds):
        return wait_until(lambda: any(watcher.loaded[f'{self.fences}/{name}'] for name in fences),
                          seconds)

    def fence(self, *places):
        """Waits until the watchers in these places have handled all earlier events from here."""
        first = self.write_fence()
        for place in places:
            for watcher in place.watchers:
                fences = [first]
                # Also on a disk, chokidar forgets a new file if an earlier listing of its
                # directory takes longer than a second.
                if 'chokidar' in watcher.name and not place.has_reported(watcher, fences, 20):
                    fences.append(self.write_fence())
                if not place.has_reported(watcher, fences, 120):
                    raise TimeoutError(f'{watcher.name} reports no events in {place.root}')


class Save:
    """One round of one cell."""

    def __init__(self, writer, outcome, number, places, scratch):
        self.name = f'{writer}.{outcome}.{number}'
        self.writer = writers.WRITERS[writer]
        self.outcome_name, self.outcome = outcome, OUTCOMES[outcome]
        self.directory = f'{self.writer.top}/save/{self.name}'
        self.scratch = f'{scratch}/{self.name}'
        self.places = places
        self.hosts = [name for name in places if name != DISK]
        self.fails_on_disk = not self.outcome.is_undone and not self.writer.is_govfs
        self.targets = [DISK] * (self.outcome.succeeds or self.fails_on_disk) + [WRITERS_HOST]
        self.loses_old_file = False
        self.results = {}
        self.seconds = 0

    def path(self, place, name='app.json'):
        return os.path.normpath(f'{self.places[place].root}/{self.directory}/{name}')

    def environment(self, place):
        other = self.places[WRITERS_HOST if place == DISK else DISK]
        return {**os.environ, 'FILE': self.path(place), 'DIR': self.path(place, '.'),
                'KEY': f'{self.directory}/app.json', 'SOURCE': f'{self.scratch}/source',
                'NEW': f'{self.scratch}/source/app.json',
                'OTHER': f'{other.root}/config/{self.name}',
                'WORK': f'{self.scratch}/{"disk" if place == DISK else "govfs"}'}

    def prepare(self):
        os.makedirs(f'{self.scratch}/source')
        for place in self.targets:
            env = self.environment(place)
            # The disk's mv takes its file from govfs, where TOO_LARGE does not fit.
            is_stand_in = place == DISK and self.fails_on_disk
            write_file(env['NEW'], NEW if is_stand_in else self.outcome.content)
            os.mkdir(env['WORK'])
            os.makedirs(env['DIR'])
            if place != DISK or not self.writer.is_govfs:
                self.run_setup(self.writer.prepare, env)
            if self.outcome.has_old_file:
                write_file(env['FILE'], OLD)
                os.chmod(env['FILE'], OLD_MODE)
            elif os.path.exists(env['FILE']):
                os.unlink(env['FILE'])
            if place != DISK:
                self.run_setup(self.outcome.rules, env)

    @staticmethod
    def run_setup(script, env):
        if script:
            subprocess.run(['bash', '-c', script], env=env, stdout=subprocess.DEVNULL, check=True)

    def run(self):
        began = time.monotonic()
        for place in self.targets:
            if place == DISK and self.writer.is_govfs:
                self.results[place] = self.run_writer(writers.WRITERS['cp'], place)
            elif place == DISK and self.fails_on_disk:
                with open(self.path(DISK), 'rb') as old:
                    self.run_writer(self.writer, DISK)
                    name_now = os.readlink(f'/proc/self/fd/{old.fileno()}')
                self.loses_old_file = name_now != os.path.realpath(self.path(DISK))
            else:
                self.results[place] = self.run_writer(self.writer, place)
        self.seconds = time.monotonic() - began

    def run_writer(self, writer, place):
        """Returns the exit status and the error messages."""
        env = self.environment(place)
        is_killed = self.outcome_name == 'killed'
        command = ['bash', '-c', writer.save]
        if is_killed and not writer.stdin:
            # The kernel sends SIGXFSZ at the write that passes the limit, so always midway.
            command = ['prlimit', f'--fsize={len(NEW) // 2}'] + command
        elif place == DISK and self.fails_on_disk:
            command = ['env', '--block-signal=XFSZ', 'prlimit', '--fsize=16384'] + command
        if 'SAVE_STRACE' in os.environ and place != DISK:
            log = f'{os.environ["SAVE_STRACE"]}/{self.name}'
            command = ['strace', '-D', '-fy', '-e', 'trace=%file,%desc', '-o', log] + command
        process = subprocess.Popen(command, env=env, bufsize=0, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        data = b''
        if writer.stdin:
            with open(string.Template(writer.stdin).substitute(env), 'rb') as file:
                data = file.read()
        if is_killed and writer.stdin:
            process.stdin.write(data[:len(data) // 2])
            wait_until(lambda: not any(fcntl.ioctl(process.stdin, termios.FIONREAD, bytes(4))))
            process.kill()
        if writer.closes_late and process.stdout.readline():
            self.places[place].fence(self.places[place])
        errors = process.communicate(data)[1]
        return process.returncode, ' '.join(errors.decode(errors='replace').split())[:200]

    # ---- the verdict ----

    def describe(self, digest):
        return {None: 'no file', watchers.digest_of(self.outcome.content): 'the new content',
                watchers.digest_of(OLD): 'the old content',
                watchers.digest_of(b''): 'an empty file'}.get(digest, 'partial content')

    def expected(self):
        return watchers.digest_of(self.outcome.content if self.outcome.succeeds else OLD)

    def held_by(self, watcher, place):
        loaded = watcher.loaded[self.path(place)]
        if loaded:
            return loaded[-1]
        return watchers.digest_of(OLD) if self.outcome.has_old_file else None

    def missed_on_disk(self):
        """The watchers that do not notice this kind of save on a local disk either."""
        if not self.outcome.succeeds:
            return []
        return [watcher.name for watcher in self.places[DISK].watchers
                if self.held_by(watcher, DISK) != self.expected()
                and watcher.name != self.outcome.also_wakes]

    def status_problems(self):
        for place, (status, errors) in self.results.items():
            if self.outcome.succeeds and status != 0:
                yield f'the writer exits {status} on {place}: {errors}'
        if self.outcome.succeeds and watchers.digest_of_file(self.path(DISK)) != self.expected():
            yield 'the writer does not save the new content on the local disk'
        cannot_know = self.writer.ignores_close and self.outcome_name.startswith('rejected')
        if not self.outcome.succeeds and self.results[WRITERS_HOST][0] == 0 and not cannot_know:
            yield 'the writer exits 0'

    def file_problems(self, host):
        digest = watchers.digest_of_file(self.path(host))
        if self.loses_old_file:
            if digest not in (None, watchers.digest_of(b'')):
                yield f'{self.describe(digest)} is left, although the writer has deleted the file'
            return
        if digest != self.expected():
            yield f'{self.describe(digest)} is left'
            return
        mode = os.stat(self.path(host)).st_mode & 0o7777
        if not self.outcome.succeeds:
            if mode != OLD_MODE:
                yield f'the mode has changed to {mode:o}'
            return
        names = sorted(os.listdir(self.path(host, '.')))
        if names != sorted(os.listdir(self.path(DISK, '.'))):
            yield f'the directory has {names}, unlike the disk'
        if not self.writer.is_govfs and mode != os.stat(self.path(DISK)).st_mode & 0o7777:
            yield f'the mode is {mode:o}, unlike on the disk'

    def hides_empty_file(self):
        """Readers wait for a new file's content (F12), but only for one second."""
        return self.outcome.succeeds and HAS_DEADLINES and self.seconds < 0.5

    def watcher_problems(self, host):
        allowed = {self.expected(), watchers.digest_of(OLD)}
        if not self.hides_empty_file():
            allowed.add(watchers.digest_of(b''))
        found = collections.defaultdict(list)
        for watcher in self.places[host].watchers:
            held = self.held_by(watcher, host)
            if (held != self.expected() and not self.loses_old_file
                    and watcher.name not in self.missed_on_disk()):
                found[f'ended with {self.describe(held)}'].append(watcher.name)
            for digest in set(watcher.loaded[self.path(host)]) - allowed:
                found[f'read {self.describe(digest)}'].append(watcher.name)
        return [f'{", ".join(names)} {problem}' for problem, names in found.items()]

    def problems(self):
        found = list(self.status_problems())
        for host in self.hosts:
            here = [*self.file_problems(host), *self.watcher_problems(host)]
            if here:
                found.append(f'on {host}: {"; ".join(here)}')
        return found


def start_watchers(places, saves, scratch):
    for name in selected('SAVE_WATCHERS', watchers.WATCHERS):
        command = watchers.build(name, scratch)
        for place_name, place in places.items():
            directories = [save.path(place_name, '.') for save in saves
                           if place_name in save.hosts + save.targets]
            place.watchers.append(watchers.Watcher(name, command, [place.fences] + directories))
    for place in places.values():
        for watcher in place.watchers:
            if not wait_until(lambda: watcher.is_ready):
                raise TimeoutError(f'{watcher.name} does not start')


def settle(places, saves):
    """Lets the watchers handle every event, and then waits for those that are still behind:
    some libraries delay events, and a killed writer's file is closed asynchronously."""
    hosts = [place for name, place in places.items() if name != DISK]
    mounts.sync(*(host.root for host in hosts))
    places[DISK].fence(places[DISK])
    places[WRITERS_HOST].fence(*hosts)
    unsettled = list(saves)

    def all_settled():
        unsettled[:] = [save for save in unsettled if save.problems()]
        return not unsettled
    wait_until(all_settled, PATIENCE_S)
    places[WRITERS_HOST].fence(*hosts)


def report(writer, outcome, saves):
    claim = ('W4: {}, {}: every watcher on every host ends with the new content'
             if OUTCOMES[outcome].succeeds else
             'F11: {}, {}: the file stays deleted as on a disk, and no part is published'
             if saves[0].loses_old_file else
             'F11: {}, {}: every host and every watcher keeps the previous file')
    if outcome == 'renamed':
        claim = 'W5, ' + claim
    missed = sorted({name for save in saves for name in save.missed_on_disk()})
    exception = f' (except, as on a disk: {", ".join(missed)})' if missed else ''
    failed = [(save, problems) for save in saves if (problems := save.problems())]
    print(f'{int(bool(failed))}\t{claim.format(writer, outcome)}{exception}')
    for save, problems in failed[:1]:
        print(f'#\t  {len(failed)} of {len(saves)} saves; {save.name}: exit status and errors: '
              f'{save.results[WRITERS_HOST]}')
        for problem in problems:
            print(f'#\t  {problem}')


def main(writers_host, voter, _, scratch, observer):
    os.umask(0o022)
    places = {DISK: Place(f'{scratch}/disk'), WRITERS_HOST: Place(writers_host),
              'another voter': Place(voter), 'an observer': Place(observer)}
    cells = {}
    for writer, outcome in itertools.product(selected('SAVE_WRITERS', writers.WRITERS),
                                             selected('SAVE_OUTCOMES', OUTCOMES)):
        if reason := writers.WRITERS[writer].impossible.get(outcome):
            print(f'#\tno cell for {writer}, {outcome}: {reason}')
            continue
        cells[writer, outcome] = [Save(writer, outcome, number, places, f'{scratch}/saves')
                                  for number in range(int(os.environ.get('SAVE_ROUNDS', 1)))]
    saves = list(itertools.chain(*cells.values()))
    for name in DISK, WRITERS_HOST:
        os.makedirs(places[name].fences)
        os.makedirs(f'{places[name].root}/etcd/save', exist_ok=True)
    concurrently(Save.prepare, saves)
    mounts.sync(voter, observer)
    try:
        start_watchers(places, saves, scratch)
        concurrently(Save.run, saves)
        settle(places, saves)
        for (writer, outcome), rounds in cells.items():
            report(writer, outcome, rounds)
    finally:
        for place in places.values():
            for watcher in place.watchers:
                watcher.stop()
    print('done\t')


if __name__ == '__main__':
    main(*sys.argv[1:])
