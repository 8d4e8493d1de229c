"""late_release.py CHECK HERE THERE: programs that lock a file again right after many closes.

HERE and THERE are one directory on two hosts.  Each check prints how often it saw a wrong result.
"""
import contextlib
import fcntl
import multiprocessing
import os
import struct
import sys

multiprocessing.set_start_method('fork')  # not the default since Python 3.14

ROUNDS = int(os.environ.get('ROUNDS', '40'))


def take_flock(fd):
    fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)


def take_ofd(fd):
    fcntl.fcntl(fd, fcntl.F_OFD_SETLK, struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, 0, 0, 0))


def open_many(directory, n):
    return [os.open(f'{directory}/data', os.O_RDONLY) for _ in range(n)]


def close_all(descriptors):
    for fd in descriptors:
        os.close(fd)


def increment(directory):
    for _ in range(ROUNDS):
        inputs = open_many(directory, 100)
        lock = os.open(f'{directory}/lock', os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        close_all(inputs + [lock])
        lock = os.open(f'{directory}/lock', os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        with open(f'{directory}/counter') as f:
            count = int(f.read())
        close_all(open_many(directory, 100))
        with open(f'{directory}/counter', 'w') as f:
            f.write(f'{count + 1}\n')
        os.close(lock)


def lost_increments(here, there):
    with open(f'{here}/counter', 'w') as f:
        f.write('0\n')
    os.getxattr(there, 'gov.sync')
    with multiprocessing.Pool(2) as pool:
        pool.map(increment, [here, there], chunksize=1)
    os.getxattr(here, 'gov.sync')
    with open(f'{here}/counter') as f:
        return 2 * ROUNDS - int(f.read())


def second_holders(here, there):
    n_wrong = 0
    rival = os.open(f'{there}/lock', os.O_RDONLY)
    for _ in range(ROUNDS):
        inputs = open_many(here, 400)
        lock = os.open(f'{here}/lock', os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        close_all(inputs + [lock])
        lock = os.open(f'{here}/lock', os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        close_all(open_many(here, 400))  # the late RELEASE arrives meanwhile
        os.getxattr(here, 'gov.sync')
        with contextlib.suppress(BlockingIOError):
            take_flock(rival)
            n_wrong += 1
            fcntl.flock(rival, fcntl.LOCK_UN)
        os.close(lock)
    return n_wrong


def refusals(here, there):
    n_wrong = 0
    for take in (take_flock, take_ofd) * (ROUNDS // 2):
        first, second = (os.open(f'{here}/lock', os.O_RDWR) for _ in range(2))
        try:
            take(first)
            close_all(open_many(here, 400) + [first])
            take(second)
        except BlockingIOError:
            n_wrong += 1
        os.close(second)
    return n_wrong


def stale_opens(here, there):
    n_wrong = 0
    os.mkdir(f'{there}/dir0')
    for i in range(ROUNDS):
        files = open_many(here, (30, 400)[i % 2])
        os.rename(f'{there}/dir{i}', f'{there}/dir{i + 1}')
        os.getxattr(here, 'gov.sync')
        close_all(files)
        try:
            os.close(os.open(f'{here}/lock', os.O_RDWR))
        except OSError:
            n_wrong += 1
    return n_wrong


if __name__ == '__main__':
    # With priority, the program outruns govfsd also on a single processor.
    with contextlib.suppress(PermissionError):
        os.nice(-19)
    print(globals()[sys.argv[1]](*sys.argv[2:]))
