"""late_cancel.py CASE HERE THERE STATE: see late_cancel.t.  STATE belongs to the mount HERE."""
import fcntl
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

case, here, there, state = sys.argv[1:]


def debug(command, *args):
    return subprocess.check_output(['gov', 'debug', command, '--state', state, *args], text=True)


def count_commands():
    return int(re.search(r'^govfs_commands_proposed\w* (\d+)', debug('metrics'), re.M)[1])


def wait_for(condition):
    while not condition():
        time.sleep(0.02)


def start_waiter(fd, n_waiters):
    child = os.fork()
    if child == 0:
        fcntl.flock(fd, fcntl.LOCK_EX)
        os._exit(0)
    queue = pathlib.Path(f'{here}/.gov/locks/config/{case}')
    wait_for(lambda: queue.read_text().count('waits') == n_waiters)
    return child


rival = os.open(f'{there}/config/{case}', os.O_RDONLY)
fcntl.flock(rival, fcntl.LOCK_EX)
os.getxattr(here, 'gov.sync')
lock = os.open(f'{here}/config/{case}', os.O_RDONLY)
other = os.open(f'{here}/config/{case}.other', os.O_RDONLY)
waiters = [start_waiter(lock, n + 1) for n in range(2 if case == 'shared' else 1)]

# The cancellation and a lock on another file are lost, and are sent again in that order.
n_commands = count_commands()
debug('fault', '--', 'net_drop_out', '-1')
os.kill(waiters[-1], signal.SIGKILL)
os.waitpid(waiters.pop(), 0)
marker = subprocess.Popen(['flock', '0'], stdin=other)
wait_for(lambda: count_commands() >= n_commands + 2)
fcntl.flock(rival, fcntl.LOCK_UN)
debug('fault', '--', 'net_drop_out', '0')
if waiters:
    assert os.waitpid(waiters[0], 0)[1] == 0
else:
    fcntl.flock(lock, fcntl.LOCK_EX)
assert marker.wait() == 0
try:
    fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB)
    print('granted')
except BlockingIOError:
    print('refused')
