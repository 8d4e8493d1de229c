"""Each style of heartbeat in each event of a service's life (T6), for heartbeats*.t.

A scenario is a generator that yields the conditions for which it waits, so all run side by side.
"""
import contextlib
import ctypes
import errno
import mmap
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import mounts

TTL = 'ttl=2s'
BEAT_S = 0.25
REJECTED = 255  # the status that is not valid YAML
NEW = os.O_WRONLY | os.O_CREAT | os.O_TRUNC
APPEND = os.O_WRONLY | os.O_CREAT | os.O_APPEND
Scenario = Iterator[tuple[str, Callable[[], bool]]]


class Beat(NamedTuple):
    path: str
    fd: int
    data: bytes
    is_new: bool  # the status has changed


def save(path: str, flags: int, data: bytes) -> None:
    fd = os.open(path, flags, 0o640)
    try:
        os.write(fd, data)
    finally:
        os.close(fd)


def rename(b: Beat) -> None:
    save(b.path + '.tmp', NEW, b.data)
    os.rename(b.path + '.tmp', b.path)


def touch(b: Beat) -> None:
    if b.is_new or not os.path.exists(b.path):
        save(b.path, NEW, b.data)
    else:
        os.utime(b.path)


def futimens(b: Beat, times: tuple[float, float] | None = None) -> None:
    if b.is_new:
        os.pwrite(b.fd, b.data, 0)
    os.utime(b.fd, times)


def child_touches(b: Beat) -> None:
    """exec 3> FILE; echo >&3; while touch -c /dev/fd/3; do ..."""
    if b.is_new:
        os.pwrite(b.fd, b.data, 0)
    pid = os.fork()
    if pid == 0:
        try:
            os.utime(b.fd)
        except OSError as e:
            os._exit(e.errno or 1)
        os._exit(0)
    if code := os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]):
        raise OSError(code, 'touch')


def truncate(b: Beat) -> None:
    os.ftruncate(b.fd, 0)
    os.pwrite(b.fd, b.data, 0)


def sync(b: Beat) -> None:
    os.pwrite(b.fd, b.data, 0)
    os.fsync(b.fd)


def reread(b: Beat) -> None:
    os.pread(b.fd, 99, 0)
    os.pwrite(b.fd, b.data, 0)


class Style(NamedTuple):
    name: str
    flags: int | None  # with which the file stays open
    beat: Callable[[Beat], object]
    is_free: bool = True  # an unchanged heartbeat needs no Raft entry


STYLES = [
    Style('redirection', None, lambda b: save(b.path, NEW, b.data)),
    Style('rename', None, rename, False),
    Style('touch', None, touch),
    Style('reopen-append', None, lambda b: save(b.path, APPEND, b.data), False),
    Style('futimens', NEW, futimens),
    Style('futimens-given', NEW, lambda b: futimens(b, (time.time(), time.time()))),
    Style('child-touch', NEW, child_touches),
    Style('rewind', NEW, lambda b: os.pwrite(b.fd, b.data, 0)),
    Style('truncate', NEW, truncate),
    Style('fsync', NEW, sync),
    Style('reread', os.O_RDWR | os.O_CREAT, reread),
    Style('append', APPEND, lambda b: os.write(b.fd, b.data), False),
    Style('loop', NEW, lambda b: os.write(b.fd, b.data), False),
]


def content(status: int) -> bytes:
    return b'- [[[\n' if status == REJECTED else b'- %03d\n' % status


class Shared(ctypes.Structure):
    _fields_ = [(name, ctypes.c_int) for name in ('status', 'is_paused', 'n_beats', 'error')]


class Service:
    """A process that sends heartbeats on one host, as another host sees it."""

    def __init__(self, style: Style, name: str, status: int = 1) -> None:
        self.path, self.remote = (f'{m}/status/{name}.{style.name}.yaml' for m in (HERE, THERE))
        self.shared = Shared.from_buffer(mmap.mmap(-1, ctypes.sizeof(Shared)))
        self.shared.status = status
        self.pid = os.fork()
        if self.pid == 0:
            try:
                ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG
                self.serve(style)
            finally:
                os._exit(1)

    def serve(self, style: Style) -> None:
        fd, last = -1, 0
        while True:
            time.sleep(BEAT_S)
            if self.shared.is_paused:
                continue
            status = self.shared.status
            try:
                if fd < 0 and style.flags is not None:
                    fd = os.open(self.path, style.flags, 0o640)
                style.beat(Beat(self.path, fd, content(status), status != last))
                last = status
            except OSError as e:
                self.shared.error = e.errno
            self.shared.n_beats += 1

    def kill(self) -> None:
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)

    def is_shown(self) -> bool:
        try:
            return (pathlib.Path(self.remote).read_bytes().endswith(content(self.shared.status))
                    and os.stat(self.remote).st_mode & 0o777 == 0o640)
        except OSError:
            return False

    def is_gone(self) -> bool:
        return not os.path.lexists(self.remote)

    def beats(self, n: int) -> Callable[[], bool]:
        goal = self.shared.n_beats + n
        return lambda: self.shared.n_beats >= goal


def rejection(style: Style) -> Scenario:
    service = Service(style, 'checked/rejection')
    yield 'appears', service.is_shown
    service.shared.status = REJECTED
    yield 'the old status expires', service.is_gone
    if style.name != 'loop':  # its output might still become valid, until the close
        yield 'the writer is told', lambda: service.shared.error == errno.EINVAL
        service.shared.status = 2
        yield 'a valid status appears again', service.is_shown
    service.kill()


def expiry(style: Style) -> Scenario:
    service = Service(style, 'short/expiry')
    yield 'appears', service.is_shown
    for nth in 'first', 'second':
        service.shared.is_paused = True
        yield f'expires in the {nth} pause', service.is_gone
        service.shared.is_paused = False
        yield 'comes back with its content and mode', service.is_shown
    service.shared.status = 2
    yield 'and changes', service.is_shown
    service.kill()


def restart(style: Style) -> Scenario:
    service = Service(style, 'short/restart')
    yield 'appears', service.is_shown
    service.kill()
    service = Service(style, 'short/restart', 2)
    yield 'has the new address', service.is_shown
    service.kill()


def kill(style: Style) -> Scenario:
    service = Service(style, 'short/kill')
    yield 'appears', service.is_shown
    service.kill()
    yield 'expires', service.is_gone


def deletion(style: Style) -> Scenario:
    if style.flags is None or style.name == 'loop':  # the one creates, the other takes a TTL
        return
    service = Service(style, 'long/deletion')
    yield 'appears', service.is_shown
    os.unlink(service.remote)
    yield 'goes on', service.beats(6)
    mounts.sync(THERE)
    yield 'does not come back', service.is_gone
    service.kill()


def own_lifetime(style: Style) -> Scenario:
    """Such a file cannot be created again, so it must not expire before its first commit."""
    path = f'{HERE}/status/long/own.{style.name}.yaml'
    save(path, NEW, content(0))
    os.setxattr(path, 'gov.lifetime', b'ttl=5s')
    service = Service(style, 'long/own')
    yield 'appears', service.is_shown
    service.kill()


def slow_report(name: str, old: bytes | None, flags: int) -> Scenario:
    """`slow-program > FILE', with a pause of more than a TTL."""
    path, remote, clock = (f'{m}/status/short/{name}' for m in (HERE, THERE, HERE))
    clock += '.clock'
    if old is not None:
        save(path, NEW, old)
    seen = {old}

    def is_over() -> bool:
        with contextlib.suppress(FileNotFoundError):
            seen.add(pathlib.Path(remote).read_bytes())
        return not os.path.exists(clock) and (old is None or not os.path.exists(remote))
    fd = os.open(path, flags)
    os.write(fd, b'host=a\n')
    save(clock, NEW, b'')
    yield 'pauses', is_over
    os.write(fd, b'port=80\n')
    os.close(fd)
    os.rename(path, path + '.done')
    whole = pathlib.Path(path + '.done').read_bytes()
    yield 'is complete, and no part was shown', lambda: (whole, seen) == (
        b'host=a\nport=80\n', {old})


def expired_lease(name: str, has_successor: bool) -> Scenario:
    path, remote = (f'{m}/status/short/{name}' for m in (HERE, THERE))
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    sync(Beat(path, fd, b'first', True))
    yield 'expires', lambda: not os.path.exists(path)
    mounts.sync(THERE)
    if has_successor:
        save(remote, NEW | os.O_EXCL, b'second')
        os.setxattr(remote, 'gov.lifetime', b'ttl=1h')
    error = 0
    try:
        sync(Beat(path, fd, b'again', True))
    except OSError as e:
        error = e.errno
    mounts.sync(THERE)
    got = error, pathlib.Path(remote).read_bytes()
    with contextlib.suppress(OSError):
        os.close(fd)
    want = (errno.ESTALE, b'second') if has_successor else (0, b'again')
    yield 'returns only if the name is free (L1)', lambda: got == want


def slow_temporary() -> Scenario:
    """The first write to a mkstemp file is committed early (F2).  Later ones restart the TTL."""
    fd, path = tempfile.mkstemp(dir=f'{HERE}/status/long')
    remote = path.replace(HERE, THERE)
    os.write(fd, b'a')
    mounts.sync(THERE)
    yield 'appears', lambda: os.path.getsize(remote) == 1
    before = os.stat(remote).st_mtime_ns
    os.write(fd, b'b')
    yield 'a write refreshes it', lambda: os.stat(remote).st_mtime_ns > before
    yield 'and is not published', lambda: os.path.getsize(remote) == 1
    os.close(fd)


def run(scenarios: dict[str, Scenario]) -> None:
    deadline = time.monotonic() + 90
    waiting = {name: ('', lambda: True) for name in scenarios}
    while waiting:
        for name, (claim, condition) in list(waiting.items()):
            passed = condition()
            if not passed and time.monotonic() < deadline:
                continue
            if claim:
                print(f'{int(not passed)}\tT6: {name}: {claim}', flush=True)
            del waiting[name]
            if passed and (step := next(scenarios[name], None)):
                waiting[name] = step
        time.sleep(0.1)


def cluster(*args: object) -> str:
    return subprocess.check_output([f'{os.environ["GOV_SRC"]}/examples/cluster', DIRECTORY,
                                    *map(str, args)], text=True)


def expect(claim: str, conditions: dict[str, Callable[[], bool]]) -> None:
    run({name: iter([(claim, condition)]) for name, condition in conditions.items()})


class Fleet:
    """One service of each style."""

    def __init__(self, name: str, styles: list[Style]) -> None:
        self.services = {style.name: Service(style, name) for style in styles}
        self.change('appears')

    def change(self, claim: str) -> None:
        for service in self.services.values():
            service.shared.status += 1
            service.shared.is_paused = False
        expect(claim, {name: s.is_shown for name, s in self.services.items()})

    def beat(self, claim: str) -> None:
        expect(claim, {name: s.beats(4) for name, s in self.services.items()})

    def expire(self) -> None:
        for service in self.services.values():
            service.shared.is_paused = True
        expect('expires', {name: s.is_gone for name, s in self.services.items()})

    def kill(self) -> None:
        for service in self.services.values():
            service.kill()


def check_cost() -> None:
    def applied() -> list[str]:
        mounts.sync(HERE)
        metrics = subprocess.check_output(
            [os.environ['GOV'], 'debug', 'metrics', '--state', f'{HERE}/../state'], text=True)
        return [line for line in metrics.splitlines() if line.startswith('govfs_commands_applied')]
    fleet = Fleet('long/cost', [style for style in STYLES if style.is_free])
    for _ in range(3):  # a busy machine can suspend a session, which is a command too
        before = applied()
        fleet.beat('goes on')
        if is_free := applied() == before != []:
            break
    print(f'{int(not is_free)}\tT6: an unchanged heartbeat makes no Raft entry')
    fleet.kill()


def check_outages() -> None:
    fleet = Fleet('short/outage', STYLES)
    cluster('restart', 1)
    fleet.change('goes on after a reload')
    fleet.expire()
    cluster('restart', 1)
    fleet.change('comes back after an expiry and a reload')
    while (leader := int(cluster('leader'))) == 1:
        cluster('restart', 1)  # which hands over the leadership
    cluster('kill', leader)
    cluster('start', leader)
    fleet.change('goes on after a failover')
    for host in 2, 3:
        cluster('kill', host)
    expect('fails without a quorum', {name: lambda s=s: s.shared.error in (
        errno.EROFS, errno.ETIMEDOUT) for name, s in fleet.services.items()})
    for host in 2, 3:
        cluster('start', host)
    fleet.change('goes on after a quorum loss')
    fleet.kill()


def check_upgrade(installed: str, old: str, new: str) -> None:
    def reload(program: str) -> None:
        os.unlink(installed)
        shutil.copy(program, installed)
        cluster('restart', 1)
        assert os.path.samefile(f'/proc/{int(cluster("pid", 1))}/exe', installed)
    fleet = Fleet('short/upgrade', STYLES)
    reload(new)
    fleet.change('goes on after an upgrade')
    fleet.expire()
    fleet.change('comes back after an expiry')
    reload(old)
    fleet.change('goes on after a downgrade')
    reload(new)
    fleet.change('goes on after a second upgrade')
    fleet.expire()
    fleet.change('and comes back again')
    fleet.kill()


def main(mode: str, *args: str) -> None:
    os.umask(0)
    for name, lifetime in ('short', TTL), ('checked', TTL), ('long', 'ttl=1h'):
        os.mkdir(f'{HERE}/status/{name}')
        os.setxattr(f'{HERE}/status/{name}', 'gov.lifetime', lifetime.encode())
    if mode == 'upgrade':
        check_upgrade(*args)
        return
    os.setxattr(f'{HERE}/status/checked', 'gov.check', b'*.yaml: yaml')
    check_cost()
    run({f'{style.name}, {event.__name__}': event(style) for style in STYLES
         for event in (rejection, expiry, restart, kill, deletion)})
    run({'a new report': slow_report('new', None, NEW),
         'a report over an old one': slow_report('over', b'old\n', NEW),
         'a lease with a successor': expired_lease('taken', True),
         'a lease without one': expired_lease('free', False),
         'a temporary file': slow_temporary(),
         'a loop over a file with its own lifetime': own_lifetime(STYLES[-1])})
    check_outages()


if __name__ == '__main__':
    HERE, THERE = sys.argv[1:3]
    DIRECTORY = os.path.normpath(f'{HERE}/../..')
    main(*sys.argv[5:])
    print('done\t')
