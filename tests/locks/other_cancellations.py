"""other_cancellations.py FILE blocking|nonblocking: see other_cancellations.t."""
import contextlib
import fcntl
import os
import signal
import sys
import time

N_RIVALS = 10
path, kind = sys.argv[1:]


def start(function, *arguments):
    pid = os.fork()
    if pid == 0:
        function(*arguments)
        os._exit(0)
    return pid


def interrupt(*_):
    raise TimeoutError


def lock_with_timeout(fd, how, seconds):
    with contextlib.suppress(TimeoutError):
        signal.setitimer(signal.ITIMER_REAL, seconds)
        fcntl.flock(fd, how)
        signal.setitimer(signal.ITIMER_REAL, 0)


def keep_timing_out(first_timeout):
    fd = os.open(path, os.O_RDONLY)
    lock_with_timeout(fd, fcntl.LOCK_EX, first_timeout)
    os.write(started, b'.')
    while True:
        lock_with_timeout(fd, fcntl.LOCK_EX, 1)


def take_shared_lock(fd):
    time.sleep(0.03)  # so that this request follows the interrupted one, within one commit
    with contextlib.suppress(BlockingIOError):
        fcntl.flock(fd, fcntl.LOCK_SH | (fcntl.LOCK_NB if kind == 'nonblocking' else 0))


signal.signal(signal.SIGALRM, interrupt)
fcntl.flock(os.open(path, os.O_RDONLY), fcntl.LOCK_SH)
starts, started = os.pipe()
rivals = [start(keep_timing_out, 1 + i / N_RIVALS) for i in range(N_RIVALS)]
for _ in rivals:
    os.read(starts, 1)
shared = os.open(path, os.O_RDONLY)
children = [start(take_shared_lock, shared), start(take_shared_lock, shared),
            start(lock_with_timeout, shared, fcntl.LOCK_SH, 0.08)]
try:
    signal.alarm(60)
    print(*(os.waitpid(pid, 0)[1] for pid in children))
finally:
    for pid in rivals:
        os.kill(pid, signal.SIGKILL)
