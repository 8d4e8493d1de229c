"""Makes the saves of an unmodified govfsd independent of the machine's load.

A preloaded library stops the clock of kept.c in src/fs/files except at a tick, and ends the waits
of pending.c and reading.c at once.  It recognizes their functions by the symbol table, so
the build must have its object files, and must not be stripped or use link-time optimization.
"""
import mmap
import os
import shlex
import struct
import subprocess
import time

CLOCK, STOPPED, FAST = 1, 2, 3  # as in clock.c
TICK_S = 0.004
KINDS = {'lib/base/clock': CLOCK, 'fs/files/commit/kept': STOPPED,
         'fs/files/notices/pending': FAST, 'fs/files/calls/reading': FAST}


def object_of(build, source):
    """In 0.11.0, src/fs/files has no folders."""
    path = f'{build}/src/{source}.o'
    return path if os.path.exists(path) else f'{build}/src/fs/files/{os.path.basename(source)}.o'


def functions_in(binary):
    """(name, size, source file of a static function) -> offset"""
    found, source = {}, None
    for line in subprocess.check_output(['readelf', '-sW', binary], text=True).splitlines():
        if len(line.split()) != 8:
            continue
        _, offset, size, kind, binding, _, section, name = line.split()
        if kind == 'FILE':
            source = name
        elif kind == 'FUNC' and section != 'UND':
            found[name, int(size, 0), source if binding == 'LOCAL' else None] = int(offset, 16)
    return found


class Clock:
    """self.daemon is a script in the directory, which runs the build's govfsd on this clock."""

    def __init__(self, build, directory):
        linked = functions_in(f'{build}/govfsd')
        table = [struct.pack('QQQ', linked[function], function[1], kind)
                 for source, kind in KINDS.items()
                 for function in functions_in(object_of(build, source)) if function in linked]
        assert table, f'{build}/govfsd has no symbols'
        with open(f'{directory}/clock', 'w+b', 0) as file:
            file.write(struct.pack('qqq', 1000, 10**9, len(table)) + b''.join(table))
            self.seconds = memoryview(mmap.mmap(file.fileno(), 8)).cast('q')
        subprocess.run(['cc', '-O1', '-D_GNU_SOURCE', '-shared', '-fPIC', '-o',
                        f'{directory}/clock.so', f'{os.path.dirname(__file__)}/clock.c'],
                       check=True, umask=0o022)
        sanitizer = os.environ.get('ASAN_OPTIONS', '') + ':verify_asan_link_order=0'
        self.daemon = f'{directory}/govfsd'
        with open(os.open(self.daemon, os.O_WRONLY | os.O_CREAT, 0o755), 'w') as file:
            print('#!/bin/sh\nexec', shlex.join([
                'env', f'LD_PRELOAD={directory}/clock.so', f'COMPARE_CLOCK={directory}/clock',
                f'ASAN_OPTIONS={sanitizer}', f'{build}/govfsd']), '"$@"', file=file)

    def tick(self):
        """Afterwards, the timer of kept.c is due, and finds that a second has passed."""
        self.seconds[0] += 1
        time.sleep(1.5 * TICK_S)
