"""Calls on a file that another host has moved from old/f to new/f: moved.py CASE DIR [ARGUMENT].

Prints what the case observed.  All calls of a case come from one thread.
"""
import ctypes
import errno
import os
import socket
import struct
import sys
import time

CASE, DIR, *ARGUMENTS = sys.argv[1:]
OLD, NEW = f'{DIR}/old/f', f'{DIR}/new/f'


def attempt(function, *arguments):
    try:
        function(*arguments)
    except OSError as e:
        return errno.errorcode[e.errno]
    return 'ok'


def touch(path, flags=os.O_WRONLY | os.O_CREAT):
    os.close(os.open(path, flags))


def await_file(path):
    while not os.path.exists(path):
        time.sleep(0.01)


def create_names():
    yield attempt(os.mkdir, NEW)
    yield attempt(os.symlink, 'x', NEW)
    yield attempt(os.link, f'{DIR}/other', NEW)
    yield attempt(touch, NEW, os.O_WRONLY | os.O_CREAT | os.O_EXCL)


def bind_socket():
    yield attempt(socket.socket(socket.AF_UNIX).bind, f'{DIR}/socket')


def look_after_failed_changes(signal):
    """The kernel itself ends the second walk of each change, so govfsd sees no second attempt."""
    changes = {'rename': (os.rename, f'{DIR}/link/f', f'{DIR}/link/g'),
               'unlink': (os.unlink, f'{DIR}/old/rename')}
    for name, change in changes.items():
        yield attempt(*change)
        touch(f'{signal}.{name}.failed')
        await_file(f'{signal}.{name}')
        yield 'found' if os.path.exists(f'{DIR}/new/{name}') else 'missing'


def claim_after_opens():
    for flags in os.O_PATH, os.O_RDONLY | os.O_CREAT, os.O_WRONLY | os.O_APPEND | os.O_CREAT:
        attempt(touch, NEW, flags)
        yield attempt(os.rename, OLD, NEW)


def chmod_by_path_descriptor():
    path = f'/proc/self/fd/{os.open(NEW, os.O_PATH)}'
    os.chmod(path, 0o600)
    yield os.readlink(path)


def openat2(path, flags):
    how = struct.pack('QQQ', flags, 0, 0)
    fd = ctypes.CDLL(None, use_errno=True).syscall(437, -100, path.encode(), how, len(how))
    if fd < 0:
        raise OSError(ctypes.get_errno(), path)
    return fd


def append_by_openat2():
    yield attempt(openat2, NEW, os.O_WRONLY | os.O_APPEND)


def append_after_openat2(signal):
    """As a container runtime does.  The next call has a retry of its own."""
    fd = openat2(NEW, os.O_PATH)
    yield os.readlink(f'/proc/self/fd/{fd}') == NEW
    touch(f'{signal}.opened')
    await_file(signal)
    yield attempt(touch, NEW, os.O_WRONLY | os.O_APPEND)


def read_both_names():
    path_fd = os.open(NEW, os.O_PATH)
    for path in NEW, OLD, f'/proc/self/fd/{path_fd}':
        with open(path) as f:
            yield repr(f.read().strip())


def churn(*paths):
    """One process for each path.  A create can find a file that the same batch then deletes."""
    end = time.monotonic() + int(os.environ['HABIT_SECONDS'])
    for path in paths:
        if os.fork() == 0:
            results = set()
            while time.monotonic() < end:
                results |= {attempt(touch, path, os.O_CREAT), attempt(os.unlink, path)}
            os._exit(0 if results <= {'ok', 'ENOENT'} else print(results, file=sys.stderr) or 1)
    return [os.wait()[1] for _ in paths]


def try_access(name):
    path = f'{DIR}/{name}'
    yield attempt(touch, path, os.O_RDONLY)
    yield attempt(touch, path, os.O_RDWR)
    yield attempt(touch, f'/proc/self/fd/{os.open(path, os.O_PATH)}', os.O_RDONLY)
    yield os.access(path, os.R_OK)


print(*globals()[CASE](*ARGUMENTS), end='')
