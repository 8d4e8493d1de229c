"""Writes under a lock to files that stay open (L8), for the tests named locked_writes*.t."""
import errno
import fcntl
import itertools
import os
import signal
import sqlite3
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

import mounts

HOSTS = sys.argv[1:4]
HERE, THERE = HOSTS[:2]
DIRECTORY = os.path.normpath(f'{HERE}/../..')
REPLACE = os.O_WRONLY | os.O_TRUNC
APPEND = os.O_WRONLY | os.O_APPEND
NUMBERS = itertools.count()
# Started first, so that its commands inherit no descriptor.  Their closes could take its errors.
SHELL = subprocess.Popen(['sh', '-c', 'while read -r c; do echo $(eval "$c" < /dev/null); done'],
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def shell(command):
    print(command, file=SHELL.stdin, flush=True)
    return SHELL.stdout.readline().strip()


def cluster(arguments):
    return shell(f'"$GOV_SRC/examples/cluster" {DIRECTORY} {arguments}')


def fault(host, name, value):
    shell(f'gov debug fault --state {os.path.dirname(host)}/state -- {name} {value}')


def check(got, want, claim):
    print(f'{int(got != want)}\t{claim}')
    if got != want:
        print(f'#\tgot {got!r}, want {want!r}')


def wait_for(condition):
    deadline = time.monotonic() + 100
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def error_of(call, *args):
    try:
        call(*args)
    except OSError as e:
        return errno.errorcode[e.errno]
    return None


def in_thread(call, *args):
    thread = threading.Thread(target=call, args=args, daemon=True)
    thread.start()
    return thread


class Files:
    """A data file and its lock file, which is open on one host."""

    def __init__(self, content=b'old', directory='config', host=HERE):
        number = next(NUMBERS)
        self.name, self.lock_name = f'{directory}/data{number}', f'locks/lock{number}'
        self.path, self.lock_path = f'{host}/{self.name}', f'{host}/{self.lock_name}'
        self.other = next(other for other in HOSTS if other != host)
        Path(self.path).write_bytes(content)
        Path(self.lock_path).touch()
        mounts.sync(*HOSTS)
        self.fd = os.open(self.lock_path, os.O_RDWR)

    def flock(self, how=fcntl.LOCK_EX):
        fcntl.flock(self.fd, how)

    def unlock(self):
        self.flock(fcntl.LOCK_UN)

    def write(self, flags, data=b'new'):
        fd = os.open(self.path, flags)
        os.write(fd, data)
        return fd

    def next_holder(self, write=None):
        """Returns the content that another host finds under both kinds of lock."""
        path = Path(self.other, self.name)
        with open(f'{self.other}/{self.lock_name}', 'r+') as lock:
            fcntl.flock(lock, fcntl.LOCK_SH)
            fcntl.lockf(lock, fcntl.LOCK_SH, 1)
            found = path.read_bytes()
            if write is not None:
                path.write_bytes(write)
        return found


def ofd_lock(fd):
    fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, 0, 0, 0))


def operation(call, how):
    return lambda fd: call(fd, how)


FLOCK, LOCKF = (operation(call, fcntl.LOCK_EX) for call in (fcntl.flock, fcntl.lockf))
RELEASES = {
    'LOCK_UN': (FLOCK, operation(fcntl.flock, fcntl.LOCK_UN)),
    'a flock downgrade': (FLOCK, operation(fcntl.flock, fcntl.LOCK_SH)),
    'the close of a flock': (FLOCK, os.close),
    'F_UNLCK': (LOCKF, operation(fcntl.lockf, fcntl.LOCK_UN)),
    'a POSIX downgrade': (LOCKF, operation(fcntl.lockf, fcntl.LOCK_SH)),
    'the close of a POSIX lock': (LOCKF, os.close),
    'the close of an OFD lock': (ofd_lock, os.close),
}
WRITES = {'an append': (APPEND, b'oldnew'), 'a write in place': (os.O_WRONLY, b'new'),
          'a rewrite': (REPLACE, b'new')}
NEXT = 'echo $(($(tail -n 1 "$D") + 1))'
SCRIPTS = [
    f'for i in 1 2 3; do flock "$L" sh -c \'{NEXT}\'; done >> "$D"',
    f'for i in 1 2 3; do gov lock "$L" -- sh -c \'{NEXT}\'; done >> "$D"',
    f'exec >> "$D" 9< "$L"; for i in 1 2 3; do flock 9; {NEXT}; flock -u 9; done',
    f'exec >> "$D"; for i in 1 2 3; do (flock 9; {NEXT}) 9> "$L"; done',
    f'exec 9>"$L"; for i in 1 2 3; do flock 9; n=$({NEXT}); exec >"$D"; echo $n; flock -u 9; done',
]


def idioms():
    for release, write in itertools.product(RELEASES, WRITES):
        f, (take, give), (flags, want) = Files(), RELEASES[release], WRITES[write]
        take(f.fd)
        fd = f.write(flags)
        give(f.fd)
        check(f.next_holder(), want, f'L8: {release} commits {write}')
        os.close(fd)
    for script in SCRIPTS:
        f = Files(b'0\n')
        jobs = [subprocess.Popen(['bash', '-c', script], env=dict(
            os.environ, D=f'{host}/{f.name}', L=f'{host}/{f.lock_name}')) for host in HOSTS]
        check(([job.wait() for job in jobs], f.next_holder().split()[-1]), ([0, 0, 0], b'9'),
              f'L8: three hosts count to nine: {script}')
    f = Files()
    f.lock_name, f.fd = f.name, os.open(f.path, os.O_RDWR)
    f.flock()
    f.write(os.O_WRONLY, b'n')
    os.close(f.fd)
    check(f.next_holder(), b'nld', "L8: a flock's close commits the file's other descriptors")
    for flags, offset, want in ((os.O_RDONLY, 0, b'new'), (os.O_RDWR, 2, b'w'),
                                (os.O_RDWR, 1, b'ld')):
        f = Files()
        fd = os.open(f.path, flags)
        os.read(fd, 1)
        f.next_holder(b'new')
        f.flock()
        check(os.pread(fd, 9, offset), want, f'L8, F1: a new holder reads at offset {offset}')


def killed_writer(f):
    pid = os.fork()
    if pid == 0:
        LOCKF(os.open(f.lock_path, os.O_RDWR))
        f.write(REPLACE)
        os.kill(os.getpid(), signal.SIGKILL)
    os.waitpid(pid, 0)


def killed_child(f):
    f.flock()
    subprocess.run(['sh', '-c', 'printf n; kill -9 $$'], stdout=os.open(f.path, os.O_WRONLY))


def report_that_locks_midway(f):
    fd = f.write(REPLACE)
    f.flock()
    os.write(fd, b'er')


def report_that_queries_sqlite(f):
    database = sqlite3.connect(f.path + '.db')
    database.executescript('create table t(n); insert into t values (1), (2), (3)')
    fd = os.open(f.path, REPLACE)
    for row in database.execute('select n from t'):
        os.write(fd, b'%d' % row)


def report_under_a_shared_lock(f):
    f.flock(fcntl.LOCK_SH)
    f.write(REPLACE)


def rewrite_by_another_thread(f):
    f.flock()
    in_thread(f.write, REPLACE).join()


def write_between_two_locks(f):
    f.flock()
    f.unlock()
    f.write(os.O_WRONLY)
    f.flock()


def truncation_without_a_write(f):
    f.flock()
    os.open(f.path, REPLACE)


def write_under_the_data_file_lock(f):
    f.flock()
    fd = os.open(f.path, os.O_RDWR)
    LOCKF(fd)
    os.write(fd, b'n')


def unfinished():
    for program in (killed_writer, killed_child, report_that_locks_midway,
                    report_that_queries_sqlite, report_under_a_shared_lock,
                    rewrite_by_another_thread, write_between_two_locks, truncation_without_a_write,
                    write_under_the_data_file_lock):
        f = Files()
        program(f)
        f.unlock()
        check(f.next_holder(), b'old', f'L8: not published: {program.__name__.replace("_", " ")}')
    for when, want in ('before', b''), ('under', b'new'):
        f = Files()
        os.unlink(f.path)
        if when == 'under':
            f.flock()
        fd = os.open(f.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        f.flock()
        os.write(fd, b'new')
        f.unlock()
        check(f.next_holder(), want, f'L8: a file created with O_EXCL {when} the lock')
    f = Files()
    os.unlink(f.path)
    fd = os.open(f.path, os.O_RDWR | os.O_CREAT | os.O_EXCL)
    f.flock()
    size = os.write(fd, bytes(100000))  # a short first write is soon committed anyway
    f.unlock()
    check(len(f.next_holder()), size, 'L8: with O_RDWR, such a file begins at its first write')


def is_validating():
    return shell(f'pgrep -P {cluster("pid 1")} govfs-check') != ''


def validators():
    hold, program = (Path(DIRECTORY, '1/checks', name) for name in ('hold', 'held'))
    program.parent.mkdir(exist_ok=True)
    program.write_text('#!/bin/sh\nwhile [ -e "${0%/*}/hold" ]; do sleep 0.05; done\n')
    program.chmod(0o755)
    for name in 'json', 'held':
        os.mkdir(f'{HERE}/config/{name}')
        os.setxattr(f'{HERE}/config/{name}', 'gov.check', name.encode())

    f = Files(b'[]', 'config/json')
    f.flock()
    fd = f.write(REPLACE, b'[1,')
    f.unlock()
    check(f.next_holder(), b'[]', 'L8: a rejected part does not hold up the release')
    os.write(fd, b'2]')
    os.close(fd)
    check(f.next_holder(), b'[1,2]', 'L8: its writer can still complete the file')

    f = Files(directory='config/held')
    hold.touch()
    job = subprocess.Popen(['flock', f.lock_path, 'sh', '-c', f'printf new > {f.path}'],
                           start_new_session=True)
    wait_for(is_validating)
    os.killpg(job.pid, signal.SIGKILL)
    job.wait()
    check(shell(f'flock -w 1 {THERE}/{f.lock_name} true; echo $?'), '1',
          "L8: a cancelled job's lock waits for the validator")
    hold.unlink()
    check(f.next_holder(), b'new', "L8: and the job's write precedes the release")

    f = Files(directory='config/held')
    f.flock()
    fd = f.write(REPLACE)
    hold.touch()
    unlock = in_thread(f.unlock)
    wait_for(is_validating)
    os.kill(int(cluster('pid 1')), signal.SIGHUP)
    unlock.join()
    hold.unlink()
    check(f.next_holder(), b'new', 'L8: a release waits again if a reload cancels the validator')
    check(error_of(os.close, fd), None, 'O5: and the close reports success')


def reload():
    files = {write: Files() for write in WRITES}
    late, report = Files(), Files()
    report_that_locks_midway(report)
    for write, f in files.items():
        f.flock()
        f.write(WRITES[write][0])
    late.flock()
    cluster('restart 1')
    for write, f in files.items():
        f.unlock()
        check(f.next_holder(), WRITES[write][1], f'L8, O9: {write} before a reload')
    late.write(REPLACE)
    late.unlock()
    check(late.next_holder(), b'new', 'L8, O9: a write after the reload')
    report.unlock()
    check(report.next_holder(), b'old', 'L8, O9: a report stays unpublished')


def follower():
    return HOSTS[int(cluster('leader')) % 3]


def is_writable(f):
    return shell(f'true 2> /dev/null >> {f.lock_path} && echo yes') == 'yes'


def disk_stall():
    """The host notices the stall, but recovers before it refuses writes."""
    host = follower()
    f = Files(b'0000', host=host)
    fd = os.open(f.path, os.O_RDWR)
    for start in 0, 3:
        fcntl.lockf(fd, fcntl.LOCK_EX, 1, start)
    fault(host, 'wal_sync_hold', 1)
    Path(f.other, 'config/tick').write_text('stall')
    wait_for(lambda: 'disk' in Path(host, '.gov/health').read_text())
    os.pwrite(fd, b'a', 0)
    unlock = in_thread(fcntl.lockf, fd, fcntl.LOCK_UN, 1, 0)
    wait_for(lambda: Path(f.other, f.name).read_bytes() == b'a000')
    os.pwrite(fd, b'b', 3)
    fault(host, 'wal_sync_hold', 0)
    unlock.join()
    check((error_of(os.fsync, fd), f.next_holder()), (None, b'a00b'),
          'L3: a disk stall does not discard a write whose lock is still held')


def hung_disk():
    host = follower()
    f, retried, synced, unread = (Files(host=host) for _ in range(4))
    for own in retried, synced, unread:
        own.fd = os.open(own.path, os.O_RDWR)
        own.flock()
        os.write(own.fd, b'X')
    f.flock()
    fd = f.write(os.O_WRONLY)
    fault(host, 'wal_sync_hold', 1)
    Path(f.other, 'config/tick').write_text('hang')
    wait_for(lambda: not is_writable(f))
    check([error_of(each.unlock) for each in (f, retried, synced, unread)],
          [None, 'EROFS', 'EROFS', 'EROFS'], 'L3: an unlock reports the writes to the locked file')
    check(f.next_holder(b'2nd'), b'old', 'L3: a host with a hung disk releases its lock')
    fault(host, 'wal_sync_hold', 0)
    wait_for(lambda: is_writable(f))
    check((error_of(os.close, fd), f.next_holder()), ('EIO', b'2nd'),
          "L8: the write fails, and does not overwrite the next holder's")
    retried.flock()
    os.pread(retried.fd, 9, 0)
    os.pwrite(retried.fd, b'Y', 1)
    check((error_of(os.fsync, retried.fd), retried.next_holder()), (None, b'oYd'),
          'O5, F11: fsync succeeds for a write after a read under the next lock')
    synced.flock()
    check(error_of(os.fsync, synced.fd), 'EIO', 'O5: but not for the lost write')
    unread.flock()
    check(error_of(os.write, unread.fd, b'Y'), 'EIO',
          "F15: without a read, the next write reports the loss")


def unlock_while_partitioned(host):
    f = Files(host=host)
    f.flock()
    fd = f.write(os.O_WRONLY)
    fault(host, 'net_drop_in', -1)
    wait_for(lambda: not is_writable(f))
    f.unlock()
    return f, fd


def partition():
    host = follower()
    f, fd = unlock_while_partitioned(host)
    fault(host, 'net_drop_in', 0)
    check((f.next_holder(b'2nd'), error_of(os.close, fd), f.next_holder()), (b'new', None, b'2nd'),
          'L8: after a short partition, the write precedes the release')
    f, fd = unlock_while_partitioned(host)
    found = f.next_holder(b'2nd')
    fault(host, 'net_drop_in', 0)
    wait_for(lambda: is_writable(f))
    check((found, error_of(os.close, fd), f.next_holder()), (b'old', 'EIO', b'2nd'),
          'L8: if the session ends first, the write fails')


if __name__ == '__main__':
    for part in sys.argv[5:]:
        globals()[part]()
    print('done\t')
