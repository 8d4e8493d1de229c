"""Services that keep their status file open, for open_heartbeat.t."""
import errno
import os
import pathlib
import sys
import time
from collections.abc import Callable

import mounts


def rewind(fd: int, data: bytes) -> None:
    os.pwrite(fd, data, 0)


def rewind_in_pieces(fd: int, data: bytes) -> None:
    os.pwrite(fd, data[:9], 0)
    os.pwrite(fd, data[9:], 9)
    os.ftruncate(fd, len(data))


def truncate_first(fd: int, data: bytes) -> None:
    os.ftruncate(fd, 0)
    os.pwrite(fd, data, 0)


def truncate_last(fd: int, data: bytes) -> None:
    """The file is empty nearly all the time."""
    os.pwrite(fd, data, 0)
    os.ftruncate(fd, 0)


STYLES = {'rewind': (rewind, 0), 'pieces': (rewind_in_pieces, 0), 'truncate': (truncate_first, 0),
          'mostly-empty': (truncate_last, 0), 'append': (truncate_last, os.O_APPEND)}


def ok(passed: bool, claim: str) -> None:
    print(f'{int(not passed)}\t{claim}', flush=True)


def wait_until(condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def read(path: str) -> bytes | None:
    try:
        with open(path, 'rb') as file:
            return file.read()
    except FileNotFoundError:
        return None


def create(path: str, flags: int = 0) -> int:
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | flags, 0o644)


def error_of(call: Callable[[], object]) -> int | None:
    try:
        call()
    except OSError as e:
        return e.errno
    return None


def check_styles(here: str, there: str) -> None:
    fds = {name: create(f'{here}/{name}', flags) for name, (_, flags) in STYLES.items()}
    seen: dict[str, set[bytes | None]] = {name: set() for name in STYLES}
    written: set[bytes | None] = {None}

    def beat() -> bool:
        data = b'%08d %08d\n' % (len(written), len(written))
        written.add(data)
        for name, (write, _) in STYLES.items():
            write(fds[name], data)
            seen[name].add(read(f'{there}/{name}'))
        return all(len(contents - {None}) >= 3 for contents in seen.values())
    wait_until(beat)
    for name, contents in seen.items():
        ok(len(contents - {None}) >= 3 and b'' not in contents,
           f'T6: {name}: another host reads the heartbeats, and never an empty file')
        if os.environ.get('GOV_DEADLINES', '1') == '1':  # a writer that stalls is committed
            ok(contents <= written, f'T6: {name}: each heartbeat is complete')
        os.close(fds[name])


def check_validated(here: str, there: str) -> None:
    """The timer commits the first half of a slow heartbeat, and the validator rejects it."""
    os.setxattr(here, 'gov.check', b'*.json: json')
    fd = create(f'{here}/a.json')
    os.write(fd, b'[]')
    os.fsync(fd)
    mounts.sync(there)
    began = os.stat(f'{there}/a.json').st_mtime_ns
    os.pwrite(fd, b'[1,', 0)
    log = pathlib.Path(here.removesuffix('gov/status/web'), 'log')
    ok(wait_until(lambda: 'a.json: heartbeat rejected' in log.read_text()),
       'T6: a rejected heartbeat is logged')
    mounts.sync(there)
    ok(os.stat(f'{there}/a.json').st_mtime_ns == began, 'T6: and does not restart the TTL')
    ok(read(f'{there}/a.json') == b'[]', 'R1: the first half of a slow write is not published')
    os.pwrite(fd, b'2]', 3)
    os.close(fd)
    mounts.sync(there)
    ok(read(f'{there}/a.json') == b'[1,2]', 'T6: and its rejection does not fail the whole')


def check_replaced(here: str, there: str) -> None:
    """A slow redirection and a restarted service begin alike."""
    fds = {}
    for name in 'slow', 'restarted':
        with open(f'{here}/{name}', 'wb') as file:
            file.write(b'old')
        fds[name] = create(f'{here}/{name}')
        os.write(fds[name], b'one')
    rewind(fds['restarted'], b'two')
    ok(wait_until(lambda: read(f'{there}/restarted') == b'two'),
       'T6: a service that has reopened its file is committed once it rewinds')
    mounts.sync(there)  # the write to "slow" is older, and would have been committed first
    ok(read(f'{there}/slow') == b'old', 'F11: a slow replacement leaves the previous content')
    os.write(fds['slow'], b' two')
    os.close(fds['slow'])
    mounts.sync(there)
    ok(read(f'{there}/slow') == b'one two', 'F2: until it is closed')


def check_expired(here: str) -> None:
    fd = create(f'{here}/late')
    os.write(fd, b'up')
    os.setxattr(fd, 'gov.lifetime', b'ttl=100ms')
    wait_until(lambda: not os.path.exists(f'{here}/late'))
    ok(error_of(lambda: rewind(fd, b'up')) == error_of(lambda: os.utime(fd)) == errno.ESTALE,
       'T6: a heartbeat fails after the expiry of a file with a lifetime of its own')


def check_prepared(here: str, there: str) -> None:
    """`loop > FILE' must reach its first commit, if an expiry would end its descriptor."""
    def renews(name: str) -> bool:
        def mtime() -> int:
            mounts.sync(here)
            return os.stat(f'{here}/{name}').st_mtime_ns
        began, fd = mtime(), create(f'{here}/{name}')
        os.write(fd, b'[[[')
        os.write(witness, b'.')  # committed after half a second, and so after the refresh
        size = os.fstat(witness).st_size
        wait_until(lambda: read(f'{there}/witness') == b'.' * size)
        ok(error_of(lambda: os.close(fd)) == errno.EINVAL, f'R1: {name} is rejected')
        return mtime() != began
    witness = create(f'{here}/witness', os.O_APPEND)
    for name, data in ('empty.json', b''), ('own.json', b'1'), ('plain.json', b'1'):
        pathlib.Path(here, name).write_bytes(data)
    os.setxattr(f'{here}/own.json', 'gov.lifetime', b'ttl=2h')
    for name in 'empty.json', 'own.json':
        ok(renews(name), f'T6: uncommitted writes restart the TTL of {name}')
        ok(not renews(name), 'T6: but not those of a second attempt')
    pathlib.Path(here, 'own.json').write_bytes(b'1')
    ok(renews('own.json'), 'T6: until the next commit')
    ok(not renews('plain.json'), 'T6: an ordinary file is left to expire')


def check_taken(here: str, there: str) -> None:
    os.mkdir(f'{here}/short')
    os.setxattr(f'{here}/short', 'gov.lifetime', b'ttl=100ms')
    fd = create(f'{here}/short/f')
    os.write(fd, b'old')
    os.fsync(fd)
    wait_until(lambda: not os.path.exists(f'{here}/short/f'))
    os.setxattr(f'{here}/short', 'gov.lifetime', b'ttl=1h')
    pathlib.Path(here, 'short/f').write_bytes(b'new')
    ok(wait_until(lambda: error_of(lambda: os.utime(fd)) == errno.ESTALE) and
       read(f'{here}/short/f') == b'new', "T6: a touch does not replace a successor's file")
    fd = create(f'{here}/unwritten')
    os.utime(fd)
    ok(wait_until(lambda: read(f'{there}/unwritten') == b''),
       'T6: a touch commits a new file that is never written')


def check_other_lifetimes(writer: str, reader: str) -> None:
    os.mkdir(f'{writer}/status/session')
    os.setxattr(f'{writer}/status/session', 'gov.lifetime', b'session')
    for directory in 'config', 'locks', 'status/session':
        os.write(create(f'{writer}/{directory}/pid'), b'1')
    ok(wait_until(lambda: read(f'{reader}/status/session/pid') == b'1'),
       'F2: an ephemeral file is committed while it is open')
    ok(read(f'{reader}/config/pid') is None and read(f'{reader}/locks/pid') is None,
       'F2: a permanent file is not')


def main(writer: str, reader: str) -> None:
    here, there = f'{writer}/status/web', f'{reader}/status/web'
    os.mkdir(here)
    os.setxattr(here, 'gov.lifetime', b'ttl=1h')
    check_styles(here, there)
    check_validated(here, there)
    check_replaced(here, there)
    check_expired(here)
    check_prepared(here, there)
    check_taken(here, there)
    check_other_lifetimes(writer, reader)
    print('done\t')


if __name__ == '__main__':
    main(*sys.argv[1:3])
