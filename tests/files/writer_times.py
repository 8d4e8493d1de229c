"""The times that a writer sees before close(2), for writer_times.t."""
import itertools
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable

import mounts

OLD = b'old'
OPENS = {'new': os.O_CREAT | os.O_TRUNC, 'exclusive': os.O_CREAT | os.O_EXCL,
         'truncated': os.O_TRUNC, 'patched': 0, 'appended': os.O_APPEND}
STEPS: dict[str, Callable[[int], object]] = {
    'write': lambda fd: os.write(fd, b'new'),
    'same': lambda fd: os.write(fd, OLD),
    'stat': os.fstat,
    'chmod': lambda fd: os.fchmod(fd, 0o600),
    'touch': os.utime,
    'utime': lambda fd: os.utime(fd, (1, 2)),
    'fsync': os.fsync,
}
SAVES = ['', 'write', 'same', 'touch', 'chmod', 'write stat write', 'chmod write', 'write chmod',
         'write stat chmod', 'write utime', 'same utime', 'write touch', 'write stat fsync write']


def ok(passed: bool, claim: str) -> None:
    print(f'{int(not passed)}\t{claim}')


def times(file: str | int) -> tuple[int, int]:
    status = os.stat(file)
    return status.st_mtime_ns, status.st_ctime_ns


def check_saves(here: str, there: str) -> None:
    wrong = []
    for (kind, flags), steps in itertools.product(OPENS.items(), SAVES):
        name = f'{kind} {steps}'
        if not flags & os.O_CREAT:
            pathlib.Path(here, name).write_bytes(OLD)
        fd = os.open(f'{here}/{name}', os.O_WRONLY | flags)
        for step in steps.split():
            STEPS[step](fd)
        seen = times(fd)
        os.close(fd)
        mounts.sync(there)
        if not seen == times(f'{here}/{name}') == times(f'{there}/{name}'):
            wrong.append(name)
    ok(not wrong, f'F7: every host has the times that the writer saw {wrong or ""}')


def check_overtaken(here: str, there: str) -> None:
    pathlib.Path(here, 'shared').write_bytes(OLD)
    first = times(f'{here}/shared')
    fd = os.open(f'{here}/shared', os.O_WRONLY)
    os.write(fd, b'one')
    ok(min(times(fd)) > max(first), 'F7: a write advances the times')
    mounts.sync(there)
    pathlib.Path(there, 'shared').write_bytes(b'two')
    second = times(f'{there}/shared')
    os.close(fd)
    mounts.sync(there)
    ok(min(times(f'{there}/shared')) > max(second), 'F7: also if another commit has overtaken it')


def check_late(here: str, there: str) -> None:
    """make builds a target from the old content, between the writer's fstat and its close."""
    for where, directory in ('this', here), ('another', there):
        pathlib.Path(here, 'source').write_bytes(OLD)
        mounts.sync(there)
        fd = os.open(f'{here}/source', os.O_WRONLY | os.O_TRUNC)
        os.write(fd, b'new')
        shown = times(fd)[0]
        while True:
            subprocess.run(['cp', f'{directory}/source', f'{directory}/target'], check=True)
            os.utime(f'{directory}/target')
            built = times(f'{directory}/target')[0]
            if directory == here or built > shown + 1.1e9:
                break
            time.sleep(0.2)
        os.close(fd)
        ok(times(f'{here}/source')[0] > built,
           f'F7: new content is newer than what {where} host has built from the old')


def check_unlinked(here: str) -> None:
    """gunicorn's workers prove in this way that they are alive."""
    fd = os.open(f'{here}/worker', os.O_RDWR | os.O_CREAT | os.O_EXCL)
    os.unlink(f'{here}/worker')
    before = times(fd)
    os.fchmod(fd, 0)
    ok(times(fd)[1] > before[1], 'fchmod of an unlinked file advances its ctime')


def main(writer: str, reader: str, name: str) -> None:
    here, there = f'{writer}/config/{name}', f'{reader}/config/{name}'
    os.mkdir(here)
    check_saves(here, there)
    check_overtaken(here, there)
    check_late(here, there)
    check_unlinked(here)
    print('done\t')


if __name__ == '__main__':
    main(*sys.argv[-3:])
