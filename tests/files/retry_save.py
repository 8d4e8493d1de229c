"""Saves that fail, and saves that follow them at once, for retry_save.t."""
import contextlib
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import time

from mounts import lagging

multiprocessing.set_start_method('fork')  # not the default since Python 3.14

TOO_LARGE = (1 << 20) + 1


def create(name, flag):
    """With O_EXCL the old file is removed first, as by install and git."""
    if flag == 'O_EXCL':
        with contextlib.suppress(FileNotFoundError):
            os.unlink(name)
    return os.open(name, os.O_WRONLY | os.O_CREAT | getattr(os, flag), 0o644)


def killed(flag, name):
    os.write(create(name, flag), b'half')
    os.kill(os.getpid(), signal.SIGKILL)


def overlapping(first_name, second_name, content, lagging_state=None):
    """A second process opens the empty file of a save that is then rejected."""
    first = create(first_name, 'O_EXCL')
    subprocess.run(['gov', 'sync', os.path.dirname(second_name)], check=True,
                   stdout=subprocess.DEVNULL)
    with subprocess.Popen([sys.executable, __file__, 'second', second_name, content],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as second:
        second.stdout.readline()
        with lagging(lagging_state) if lagging_state else contextlib.nullcontext():
            os.write(first, b'{')
            with contextlib.suppress(OSError):
                os.close(first)
            print('close', file=second.stdin, flush=True)
            print(second.stdout.read(), end='')


def second(name, content):
    fd = os.open(name, os.O_WRONLY | os.O_TRUNC)
    os.write(fd, content.encode())
    print('opened', flush=True)
    sys.stdin.readline()
    try:
        os.close(fd)
    except OSError as e:
        print(e.strerror)


def try_save(name, flag, action):
    fd = create(name, flag)
    with contextlib.suppress(OSError):
        action(fd)
    try:
        os.close(fd)
    except OSError:
        return False
    return True


def content_of(name):
    try:
        with open(name, 'rb') as f:
            return f.read()
    except FileNotFoundError:
        return None


def take_part(role, seed, barrier, count):
    rng = random.Random(seed)
    for i in range(count):
        name = f'concurrent{i}.json'
        barrier.wait()
        began = time.monotonic()
        time.sleep(rng.random() * 0.004)
        if role == 'rejected':
            try_save(name, 'O_TRUNC', lambda fd: os.write(fd, b'{'))
        elif role == 'reader':
            if b'' in [content_of(name) for _ in range(8)] and time.monotonic() - began < 0.5:
                print(name, 'was read as empty', flush=True)
        elif i % 2 == 0 and not try_save(name, 'O_TRUNC', lambda fd: os.write(fd, b'[2]')):
            print(name, 'was not saved', flush=True)
        barrier.wait()


def concurrent(seed, count):
    """Two rejected saves, a reader, and in every other round a valid save, of one new name."""
    roles = ['rejected', 'rejected', 'valid', 'reader']
    barrier = multiprocessing.Barrier(len(roles), timeout=60)
    processes = [multiprocessing.Process(target=take_part,
                                         args=(role, f'{seed}.{i}', barrier, int(count)))
                 for i, role in enumerate(roles)]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    subprocess.run(['gov', 'sync', '.'], check=True, stdout=subprocess.DEVNULL)
    for i in range(int(count)):
        if content_of(f'concurrent{i}.json') != (b'[2]' if i % 2 == 0 else None):
            sys.exit(f'concurrent{i}.json has the wrong content')


def random_saves(seed, count):
    """Prints the first step after which the file is not what the last success made it."""
    rng = random.Random(int(seed))
    failures = {'rejected': lambda fd: os.write(fd, b'{'),
                'too large': lambda fd: os.pwrite(fd, b'1', TOO_LARGE),
                'truncated too far': lambda fd: os.ftruncate(fd, TOO_LARGE)}
    name, expected, steps = '', None, []
    for i in range(int(count)):
        if i % 4 == 0:
            name, expected, steps = f'random{i}.json', None, []
        flag = rng.choice(['O_TRUNC', 'O_TRUNC', 'O_EXCL'])
        kind = rng.choice(['good', *failures])
        steps.append((flag, kind))
        content = b'[%d]' % i
        action = failures.get(kind, lambda fd, content=content: os.write(fd, content))
        if try_save(name, flag, action) != (kind == 'good'):
            sys.exit(f'{name}: wrong result of close after {steps}')
        if kind == 'good':
            expected = content
        if rng.random() < 0.5:
            continue  # reading takes time, and would hide a race with the next save
        if os.path.exists(name) != (expected is not None) or content_of(name) != expected:
            sys.exit(f'{name}: expected {expected} after {steps}')


if __name__ == '__main__':
    {'killed': killed, 'overlapping': overlapping, 'second': second,
     'concurrent': concurrent, 'random': random_saves}[sys.argv[1]](*sys.argv[2:])
