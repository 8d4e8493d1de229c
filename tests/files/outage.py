"""outage.py DIR FOLLOWER LEADER: O5 for descriptors whose commits are lost in an outage.

All programs share one outage, which outlasts the follower's session and the heartbeats' TTL.  Each
is a generator: it opens its file, makes the commit that is lost, and then checks its recovery.
Prints a line for each: its name, and "ok" or what went wrong.
"""
import fcntl
import functools
import multiprocessing
import os
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from typing import Any

import mounts
from clusters import BUILD, Cluster, poll_for, read
from compare.processes import attempt

DIRECTORY, FOLLOWER, LEADER = sys.argv[1:]
CLUSTER = Cluster(DIRECTORY, BUILD)
HERE, THERE = (CLUSTER.path(host, 'gov/config') for host in (FOLLOWER, LEADER))
Steps = Iterator[None]
Call = Callable[..., Any]
LATE_IN_OUTAGE: list[Callable[[], object]] = []  # after the session and the quick TTL have ended


def open_file(name: str, flags: int, content: bytes | None = b'old old old\n') -> int:
    if content is not None:
        with open(f'{HERE}/{name}', 'wb') as file:
            file.write(content)
    return os.open(f'{HERE}/{name}', os.O_WRONLY | os.O_CREAT | flags)


def expect(result: str, call: Callable[..., object], *arguments: object) -> None:
    got = attempt(call, *arguments)
    assert got == result, f'{call.__name__}{arguments[1:]} gives {got}, not {result}'


def lose(fd: int, data: bytes, offset: int = 0) -> None:
    expect('ok', os.pwrite, fd, data, offset)
    expect('ETIMEDOUT', os.fsync, fd)


def await_loss(fd: int) -> None:
    poll_for(5, lambda: attempt(os.fsync, fd) != 'ETIMEDOUT')
    expect('EIO', os.fsync, fd)


def commit(fd: int, data: bytes, name: str, content: str) -> None:
    expect('ok', os.pwrite, fd, data, 0)
    expect('ok', os.fsync, fd)
    expect_content(name, content)


def expect_content(name: str, content: str) -> None:
    mounts.sync(THERE)
    got = read(f'{THERE}/{name}')
    assert got == content, f'the file has {got!r}, not {content!r}'


def log() -> Steps:
    fd = open_file('log', os.O_APPEND, b'1\n')
    yield
    lose(fd, b'2\n')
    yield
    await_loss(fd)
    expect('EIO', os.write, fd, b'3\n')
    expect('EIO', os.fsync, fd)
    commit(fd, b'4\n', 'log', '1\n4\n')
    expect('ok', os.close, fd)


def new_log() -> Steps:
    fd = open_file('new_log', os.O_APPEND, None)
    yield
    lose(fd, b'1\n')
    yield
    await_loss(fd)
    expect('EIO', os.write, fd, b'2\n')
    commit(fd, b'3\n', 'new_log', '3\n')


def two_descriptors() -> Steps:
    first, second = open_file('two', os.O_APPEND, b''), open_file('two', os.O_APPEND, None)
    yield
    os.write(second, b'1\n')
    lose(first, b'2\n')
    yield
    await_loss(first)
    expect('EIO', os.write, first, b'3\n')
    commit(first, b'4\n', 'two', '4\n')
    expect('EIO', os.fsync, second)
    expect('EIO', os.write, second, b'5\n')
    commit(second, b'6\n', 'two', '4\n6\n')


def rewrite() -> Steps:
    fd = open_file('rewrite', os.O_TRUNC)
    yield
    lose(fd, b'new ')
    yield
    await_loss(fd)
    for offset in 4, 4, 0, 0:
        expect('EIO', os.pwrite, fd, b'new ', offset)
    expect_content('rewrite', 'old old old\n')
    expect('ok', os.ftruncate, fd, 0)
    commit(fd, b'again\n', 'rewrite', 'again\n')


def new_file() -> Steps:
    fd = open_file('new_file', 0, None)
    yield
    lose(fd, b'head ')
    yield
    await_loss(fd)
    for _ in range(2):
        expect('EIO', os.pwrite, fd, b'tail', 5)
    expect('EIO', os.close, fd)
    mounts.sync(THERE)
    assert not os.path.exists(f'{THERE}/new_file'), 'a part of the file was created'


def rewritten_heartbeat() -> Steps:
    fd = open_file('slow/beat', os.O_TRUNC)
    yield
    lose(fd, b'1\n')
    yield
    await_loss(fd)
    expect('EIO', os.pwrite, fd, b'2\n', 0)
    expect('EIO', os.pwrite, fd, b'2\n', 2)
    commit(fd, b'3\n', 'slow/beat', '3\n')


def expired_heartbeat() -> Steps:
    fd = open_file('quick/beat', 0, b'0\n')
    yield
    lose(fd, b'1\n')
    yield
    await_loss(fd)
    expect('EIO', os.pwrite, fd, b'2\n', 0)
    commit(fd, b'3\n', 'quick/beat', '3\n')


def lost_lock() -> Steps:
    fd = open_file('locked', os.O_APPEND, b'1\n')
    fcntl.flock(fd, fcntl.LOCK_EX)
    yield
    lose(fd, b'2\n')
    yield
    await_loss(fd)
    for _ in range(3):
        expect('EIO', os.write, fd, b'3\n')
    expect_content('locked', '1\n')


@functools.cache
def service(_name: str) -> Call:
    """Makes calls in a process of that name, which holds none of the other programs' locks."""
    pool = ProcessPoolExecutor(1, multiprocessing.get_context('spawn'))

    def call(function: Call, *arguments: object) -> Any:
        return pool.submit(function, *arguments).result()
    return call


def register(fd: int) -> None:
    """No call waits for this commit."""
    os.pwrite(fd, b'here\n', 0)
    os.utime(fd)


def save_there(name: str) -> None:
    with open(f'{THERE}/{name}', 'wb') as file:
        file.write(b'there\n')
    os.setxattr(f'{THERE}/{name}', 'gov.lifetime', b'ttl=1h')


def registration() -> Steps:
    call = service('unlocked')
    fd = call(open_file, 'slow/once', os.O_TRUNC)
    yield
    call(register, fd)
    yield
    poll_for(5, lambda: read(f'{THERE}/slow/once') == 'here\n')
    expect_content('slow/once', 'here\n')
    expect('ok', call, os.close, fd)


def overtaken(name: str) -> Steps:
    call = service('unlocked')
    fd = call(open_file, name, os.O_TRUNC)
    LATE_IN_OUTAGE.append(lambda: save_there(name))
    yield
    call(register, fd)
    yield
    expect('ok', call, os.fsync, fd)
    expect_content(name, 'there\n')
    call(os.ftruncate, fd, 0)
    call(commit, fd, b'again\n', name, 'again\n')


def overtaken_heartbeat() -> Steps:
    return overtaken('slow/overtaken')


def overtaken_after_expiry() -> Steps:
    return overtaken('quick/overtaken')


def under_lock(name: str, unlocks: bool) -> Steps:
    call = service(name)
    fd, lock = call(open_file, f'slow/{name}', 0, b'old.\n'), call(open_file, name, 0)
    call(fcntl.flock, lock, fcntl.LOCK_EX)
    yield
    call(register, fd)
    if unlocks:  # after the commit's timeout, and before the session's end
        assert poll_for(5, lambda: 'missed its renewal' in read(CLUSTER.path(LEADER, 'log')))
        attempt(call, os.close, lock)
    yield
    # If the lock ends while the heartbeat is being sent, the host learns that it was lost.
    error = attempt(call, os.fsync, fd)
    assert error in ('ETIMEDOUT', 'EIO'), f'fsync gives {error}'
    expect_content(f'slow/{name}', 'old.\n')
    expect(error, call, os.pwrite, fd, b'lost\n', 0)
    assert poll_for(5, lambda: attempt(call, os.pwrite, fd, b'new.\n', 0) == 'ok'), 'no recovery'
    call(commit, fd, b'new.\n', f'slow/{name}', 'new.\n')


def heartbeat_under_lost_lock() -> Steps:
    return under_lock('held', False)


def heartbeat_under_released_lock() -> Steps:
    return under_lock('released', True)


def log_after_reload() -> Steps:
    fd = open_file('reloaded', os.O_APPEND, b'1\n')
    yield
    lose(fd, b'2\n')
    yield
    await_loss(fd)
    expect('EIO', os.write, fd, b'3\n')
    CLUSTER.do('restart', FOLLOWER)
    assert poll_for(10, is_writable)
    commit(fd, b'4\n', 'reloaded', '1\n4\n')


def is_writable() -> bool:
    return attempt(os.chmod, HERE, 0o755) == 'ok'


def drop(direction: str, is_on: bool) -> None:
    CLUSTER.debug(FOLLOWER, 'fault', f'net_drop_{direction}', -is_on)


def main() -> None:
    for name, ttl in ('slow', b'ttl=1h'), ('quick', b'ttl=6s'):
        os.mkdir(f'{HERE}/{name}')
        os.setxattr(f'{HERE}/{name}', 'gov.lifetime', ttl)
    programs = {program.__name__: program() for program in (
        expired_heartbeat, overtaken_after_expiry, log, new_log, two_descriptors, rewrite, new_file,
        rewritten_heartbeat, lost_lock, registration, overtaken_heartbeat,
        heartbeat_under_lost_lock, heartbeat_under_released_lock, log_after_reload)}
    failures = {}

    def step(name: str) -> None:
        try:
            next(programs[name], None)
        except AssertionError as error:
            failures[name] = error

    for name in reversed(programs):
        step(name)
    drop('out', True)
    with ThreadPoolExecutor(len(programs)) as pool:
        goal = CLUSTER.metrics(FOLLOWER)['commands_proposed'] + len(programs)
        steps = [pool.submit(step, name) for name in programs]
        poll_for(1, lambda: CLUSTER.metrics(FOLLOWER)['commands_proposed'] >= goal)
        drop('in', True)
    for done in steps:
        done.result()
    assert poll_for(10, lambda: f'h{FOLLOWER}' not in read(f'{THERE}/../.gov/sessions'))
    assert poll_for(10, lambda: not os.listdir(f'{THERE}/quick'))
    for action in LATE_IN_OUTAGE:
        action()
    drop('out', False)
    drop('in', False)
    assert poll_for(10, is_writable)
    for name in programs:
        step(name)
        print(name, failures.get(name, 'ok'))


if __name__ == '__main__':
    main()
