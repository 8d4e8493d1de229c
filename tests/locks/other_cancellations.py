"""other_cancellations.py FILE blocking|nonblocking STATE: see other_cancellations.t.

Prints the exit statuses of the two requests, or `stalled` if the race was not staged.
"""
import contextlib
import fcntl
import itertools
import os
import signal
import sys
import time

from mounts import debug

N_RIVALS = 20
COMMIT_S = 0.4
PAUSE_S = 0.1  # between two cancellations
path, kind, state = sys.argv[1:]


def start(function, *arguments):
    """Returns when govfsd has the new process's request."""
    pid = os.fork()
    if pid == 0:
        try:
            function(*arguments)
        finally:
            os._exit(sys.exc_info()[0] is not None)
    while not is_waiting(pid):
        time.sleep(0.002)
    os.statvfs(path)
    return pid


def is_waiting(pid):
    with open(f'/proc/{pid}/stack') as f:
        return 'fuse_setlk' in f.read()


def interrupt(*_):
    raise TimeoutError


def lock(fd, how):
    with contextlib.suppress(TimeoutError, BlockingIOError):
        fcntl.flock(fd, how)


def keep_waiting(fd):
    while True:
        with contextlib.suppress(TimeoutError):
            lock(fd, fcntl.LOCK_EX)


def await_during_cancellations(pids):
    """Each cancellation is pending for a whole commit, so without a stall they overlap."""
    statuses = {}
    last = time.monotonic()
    for rival in itertools.islice(itertools.cycle(rivals[1:] + rivals[:1]), 600):
        os.kill(rival, signal.SIGALRM)
        time.sleep(PAUSE_S)
        for pid in set(pids) - set(statuses):
            if (ended := os.waitpid(pid, os.WNOHANG))[0]:
                statuses[pid] = ended[1]
        if time.monotonic() - last > COMMIT_S:
            return ['stalled']
        last = time.monotonic()
        if len(statuses) == len(pids):
            break
    return [statuses.get(pid, 'starved') for pid in pids]


signal.signal(signal.SIGALRM, interrupt)
fcntl.flock(os.open(path, os.O_RDONLY), fcntl.LOCK_SH)
rivals = [start(keep_waiting, os.open(path, os.O_RDONLY)) for _ in range(N_RIVALS)]
shared = os.open(path, os.O_RDONLY)
try:
    os.chmod(path, 0o644)  # the rivals' requests are committed before this
    debug(state, 'fault', 'wal_sync_hold', 1)
    debug(state, 'fault', 'wal_sync_delay_ms', int(1000 * COMMIT_S))
    interrupted = start(lock, shared, fcntl.LOCK_SH)
    how = fcntl.LOCK_SH | (fcntl.LOCK_NB if kind == 'nonblocking' else 0)
    requests = [start(lock, shared, how) for _ in range(2)]
    os.kill(interrupted, signal.SIGALRM)
    os.waitpid(interrupted, 0)
    os.kill(rivals[0], signal.SIGALRM)
    debug(state, 'fault', 'wal_sync_hold', 0)
    print(*await_during_cancellations(requests))
finally:
    for pid in rivals:
        os.kill(pid, signal.SIGKILL)
    debug(state, 'fault', 'wal_sync_delay_ms', 0)
