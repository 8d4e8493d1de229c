"""test.py BUILT CLUSTER PATTERN: lock and watch on three mounts, under `drive` of harness.sh.

Each language has a worker, which takes these arguments:

  KIND count LOCK DIR TURNS      two threads add 1 to DIR/counter TURNS times, and print the sums
  KIND impatient LOCK DIR TURNS  the same, but each wait for the lock is soon cancelled and repeated
  KIND hold LOCK DIR             wait for the lock, print "held" and keep it
  KIND give-up LOCK DIR          wait for a second, print "gave up" and stay alive
  KIND watch FILE                print "ready", and then the file's content at each event
"""
import collections
import os
import queue
import random
import re
import subprocess
import sys
import tempfile
import threading
import time

BUILT, CLUSTER, PATTERN = sys.argv[1:]
HOSTS, TURNS, PATIENCE = (1, 2, 3), 8, 300
# Each turn opens this many other files, and closes them just before it releases the lock.  The
# kernel then reports the lock's close late, which gave rust-read-only two holders in 0.8.0.
OTHERS = 20
PYTHON, NODE = [sys.executable, f'{BUILT}/worker.py'], ['node', f'{BUILT}/worker.mjs']
GO, RUST = [f'{BUILT}/go-program'], [f'{BUILT}/target/debug/worker']
JAVA = ['java', '-Xmx64m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', BUILT, 'Worker']

# A dead holder's lock is freed by the 'kernel', or by a 'timeout' of some seconds, or 'slowly'.
Lock = collections.namedtuple('Lock', 'worker can_cancel freed', defaults=(True, 'kernel'))
LOCKS = {
    'rust-std': Lock(RUST), 'rust-read-only': Lock(RUST), 'fd-lock': Lock(RUST, False),
    'gofrs': Lock(GO), 'gofrs-renameio': Lock(GO),
    'lockedfile': Lock(GO, False), 'lockedfile-transform': Lock(GO, False),
    'java': Lock(JAVA), 'proper-lockfile': Lock(NODE, freed='timeout'),
    'fasteners': Lock(PYTHON), 'flufl': Lock(PYTHON, freed='timeout'),
    **{f'sqlite-{mode}': Lock(PYTHON) for mode in ('delete', 'truncate', 'persist')},
    **{f'portalocker-{name}Lock': Lock(PYTHON) for name in ('', 'TemporaryFile', 'PidFile')},
    **{f'filelock-{name}Lock': Lock(PYTHON) for name in ('File', 'AsyncFile', 'ReadWrite')},
    **{f'filelock-{name}': Lock(PYTHON, freed='slowly')
       for name in ('SoftFileLock', 'SoftFileLease', 'StrictSoftFileLock', 'SoftReadWriteLock')},
}
WATCHERS = {'fsnotify': GO, 'viper': GO, 'notify': RUST, 'java': JAVA, 'chokidar': NODE,
            'chokidar-file': NODE, 'watchdog': PYTHON, 'watchfiles': PYTHON}
EDITS = ['vim -u NONE -i NONE -N -c "set writebackup" -c "%s/:.*/: $V/" -c wq "$F" 2> /dev/null',
         'sed -i "s/:.*/: $V/" "$F"',
         'echo "value: $V" > "$F.new" && mv "$F.new" "$F"',
         'echo "value: $V" | gov put "$F"']
running = []


def run(*command, **options):
    return subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          text=True, **options).stdout


class Worker(subprocess.Popen):
    def __init__(self, host, program, kind, *arguments):
        # Soft locks tell hosts apart by their names.
        named = ['unshare', '-u', 'sh', '-c', f'hostname h{host} && exec "$@"', 'sh']
        self.kind, self.lines = kind, queue.Queue()
        super().__init__([*named, *program, kind, *arguments], stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, text=True,
                         env={**os.environ, 'OTHERS': str(OTHERS)})
        self.reader = threading.Thread(target=self.read_lines)
        self.reader.start()
        running.append(self)

    def read_lines(self):
        with self.stdout:
            for line in self.stdout:
                self.lines.put(line.strip())

    def prints(self, wanted, seconds):
        end = time.monotonic() + seconds
        try:
            while self.lines.get(timeout=max(end - time.monotonic(), 0)) != wanted:
                pass
            return True
        except queue.Empty:
            return False

    def expect(self, wanted):
        assert self.prints(wanted, PATIENCE), f'{self.kind} has not printed "{wanted}"'
        return self


def new_directory(files):
    """Returns its path on each host."""
    first = tempfile.mkdtemp(dir=f'{CLUSTER}/1/gov/config')
    for name, text in files.items():
        with open(f'{first}/{name}', 'w') as file:
            file.write(text)
    run('gov', 'sync', '--all', first)
    return {host: f'{CLUSTER}/{host}/gov/config/{os.path.basename(first)}' for host in HOSTS}


def new_lock(kind):
    """Returns a function that starts a worker."""
    files = {'counter': '0', **dict.fromkeys(range(OTHERS), '')}
    paths = new_directory({**files, 'lock': ''} if kind == 'rust-read-only' else files)
    return lambda host, mode: Worker(host, LOCKS[kind].worker, kind, mode, f'{paths[host]}/lock',
                                     paths[host], str(TURNS))


def check_sums(workers):
    sums = []
    for worker in workers:
        assert worker.wait(PATIENCE) == 0, f'{worker.kind} exits with {worker.returncode}'
        worker.reader.join()
        sums += map(int, worker.lines.queue)
    assert sorted(sums) == list(range(1, 2 * TURNS * len(workers) + 1)), \
        f'{len(sums)} turns of {workers[0].kind} gave {len(set(sums))} distinct sums'


def count(kind):
    start = new_lock(kind)
    check_sums([start(host, 'count') for host in (*HOSTS, 1)])


def disturbed(kind):
    """The counter, while waits are cancelled, and other waiters and holders are killed."""
    start, lock = new_lock(kind), LOCKS[kind]
    workers = [start(host, 'impatient' if lock.can_cancel and host != 1 else 'count')
               for host in (*HOSTS, 1)]
    end = time.monotonic() + PATIENCE
    while lock.freed == 'kernel' and any(each.poll() is None for each in workers):
        assert time.monotonic() < end, 'the counters do not finish'
        victim = start(random.choice(HOSTS), 'hold')
        victim.prints('held', random.uniform(0, 3))
        victim.kill()
        time.sleep(0.3)  # gives the counters their share of the lock
    check_sums(workers)


def handover(kind):
    """A waiter that gave up holds nothing, and a killed holder's lock goes to the next waiter."""
    start, lock = new_lock(kind), LOCKS[kind]
    holder = start(1, 'hold').expect('held')
    if lock.can_cancel:
        start(2, 'give-up').expect('gave up')
    if lock.freed != 'slowly':
        waiter = start(3, 'hold')
        assert not waiter.prints('held', 2), 'two holders'
        holder.kill()
        waiter.expect('held')


def start_watchers(kinds, hosts):
    paths = new_directory({'app.yaml': 'value: first\n'})
    watchers = [Worker(host, WATCHERS[kind], kind, 'watch', f'{paths[host]}/app.yaml')
                for kind in kinds for host in hosts]
    return f'{paths[hosts[0]]}/app.yaml', [each.expect('ready') for each in watchers]


def check_edits(file, watchers, label):
    for i, edit in enumerate(EDITS):
        time.sleep(0.3)  # chokidar drops a change that follows another one within 50 ms
        run('sh', '-c', edit, env={**os.environ, 'F': file, 'V': f'{label}{i}'})
        for watcher in watchers:
            watcher.expect(f'value: {label}{i}')


def watch(kind):
    """Watchers on the editor's host and on another one report each edit."""
    file, watchers = start_watchers([kind], (1, 2))
    for label in 'abc':
        check_edits(file, watchers, label)


def survive(fault):
    """On the two followers, the watchers, the locks and their waiters outlast the fault."""
    leader = int(run(f'{os.environ["GOV_SRC"]}/examples/cluster', CLUSTER, 'leader'))
    a, b = hosts = [host for host in HOSTS if host != leader]
    file, watchers = start_watchers(WATCHERS, hosts)
    locks = [new_lock(kind) for kind in LOCKS if LOCKS[kind].freed == 'kernel']
    holders = [start(a, 'hold').expect('held') for start in locks]
    waiters = [start(b, 'count') for start in locks]
    print('fault', fault)
    input()
    check_edits(file, watchers, fault)
    for holder, waiter in zip(holders, waiters):
        assert holder.poll() is None and waiter.lines.empty(), f'{holder.kind} has lost its lock'
        holder.kill()
        check_sums([waiter])


TRIALS = [(trial, kind) for trial in (count, disturbed, handover) for kind in LOCKS]
TRIALS += [(watch, kind) for kind in WATCHERS]
TRIALS += [(survive, 'reload_hosts'), (survive, 'kill_leader')]
for trial, argument in TRIALS:
    name = f'{trial.__name__}:{argument}'
    try:
        if re.search(PATTERN, name):
            trial(argument)
            print('ok', name)
    except (AssertionError, subprocess.SubprocessError) as error:
        print(f'not ok {name}: {error}')
    finally:
        for worker in running:
            worker.kill()
        while running:
            running.pop().wait()
