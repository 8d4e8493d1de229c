"""Two hosts open one unused name, and both lock it.  The results must be a local disk's.

In each row, the loser opens the name on host 2.  The winner opens it on host 1, locks it and
writes.  The loser may write, and requests the lock.  The winner closes; the loser gets the lock,
writes and closes.  A newcomer tries the lock by name while the loser has it, and again at the end.

The same steps run on a local disk twice: with the loser's open first, and with it after the
winner's write.  All lock results must equal the disk's.  The content and the result of the loser's
save must equal those of one order; but where a rule forbids the loser to write, its save must
fail, and the winner's content must stay.  If the name cannot be created, nobody may get the lock.

The first argument is the number of rows for each kind of directory.  Each further one selects the
rows that have that word, for example `session'.
"""
import collections
import concurrent.futures
import fcntl
import functools
import itertools
import multiprocessing
import os
import pathlib
import random
import subprocess
import sys
import time

import mounts
from actors import GOV, HOST, TIMEOUT, TMP, Actor, end_all, ok
from clusters import read

CANNOT_CREATE = 'full-quota', 'unheld-guard'
KINDS = 'plain', 'locks', 'session', 'ttl', 'validator', 'quota', 'guard', 'sticky', *CANNOT_CREATE
RULES = {'session': ('gov.lifetime', b'session'), 'ttl': ('gov.lifetime', b'ttl=1h'),
         'validator': ('gov.check', b'json'), 'guard': ('gov.guard', b'/locks/held'),
         'unheld-guard': ('gov.guard', b'/locks/unheld')}
FLAGS = {'w': os.O_WRONLY | os.O_TRUNC, 'a': os.O_WRONLY | os.O_APPEND,
         'w+': os.O_RDWR | os.O_TRUNC, 'rw': os.O_RDWR, 'r': os.O_RDONLY}
WINNERS_UID = 60001
USERS = {'one-user': (WINNERS_UID, 0o644), 'two-0666': (60002, 0o666), 'two-0644': (60002, 0o644)}
WINNERS, EARLY, LATE = b'1111', b'22', b'33333'  # every mixture is valid JSON
AT_ONCE = fcntl.LOCK_EX | fcntl.LOCK_NB
Row = collections.namedtuple('Row', 'kind flags call waits users early')


class Program(Actor):
    """A process of one user, with one descriptor.  A call returns None, or its error's name."""

    def __init__(self, uid, call):
        super().__init__('/')
        self(f'os.setgroups([]); os.setgid({uid}); os.setuid({uid}); lock = {call}; fd = 999')

    def open(self, path, flags, mode=0):
        return self(f'fd = os.open({path!r}, {flags}, {mode})')

    def write(self, data):
        return self(f'_ = os.write(fd, {data})')

    def lock(self, how):
        return self(f'lock(fd, {how})', 3)

    def close(self):
        return self('os.close(fd)')

    def queue(self, how, path):
        """Requests the lock, and returns 'waits' as soon as the request is in the file's queue."""
        self.start(f'lock(fd, {how})')
        if path.startswith(HOST[1]):
            table, sign = path.replace(HOST[1], HOST[1] + '/.gov/locks'), 'waits '
        else:
            table, sign = '/proc/locks', '->'
        end = time.monotonic() + 30
        while not self.done(0.005):
            for line in read(table).splitlines():
                if sign in line and (sign != '->' or f' {self.pid} ' in line):
                    return 'waits'
            if time.monotonic() > end:
                return TIMEOUT
        return self.wait()


def play(row, first, second, opens_late=False):
    """Returns the lock results, and (whether the loser's save succeeded, the content)."""
    uid, mode = USERS[row.users]
    winner, loser, newcomer = (Program(each, row.call) for each in (WINNERS_UID, uid, 0))
    flags, writes = FLAGS[row.flags] | os.O_CREAT, row.flags != 'r'
    how = fcntl.LOCK_EX if writes or row.call == 'flock' else fcntl.LOCK_SH
    locks, errors = {}, []
    if not opens_late:
        loser.open(second, flags, mode)
    locks['open'] = winner.open(first, flags if writes else os.O_RDWR | os.O_CREAT, mode)
    locks['winner'] = winner.lock(AT_ONCE)
    winner.write(WINNERS)
    winner('os.fsync(fd)')
    if opens_late:
        loser.open(second, flags, mode)
    if row.early == 'written':
        errors.append(loser.write(EARLY))
    blocks = row.waits == 'blocking'
    locks['loser'] = loser.queue(how, first) if blocks else loser.lock(how | fcntl.LOCK_NB)
    winner.close()
    locks['then'] = loser.wait(3) if loser.busy else loser.lock(how)
    newcomer.open(first, os.O_RDWR)
    locks['newcomer'] = newcomer.lock(AT_ONCE)
    if writes:
        errors.append(loser.write(LATE))
    errors.append(loser.close())
    locks['at end'] = newcomer.lock(fcntl.LOCK_EX)
    newcomer.close()
    end_all()
    content = pathlib.Path(first).read_bytes() if os.path.exists(first) else None
    return locks, (not any(errors), content)


@functools.cache
def disk_results(row):
    return [play(row, *[f"{TMP}/disk/{'.'.join(row)}.{late}"] * 2, late) for late in (False, True)]


def directory(kind, host):
    return f"{HOST[host]}/{'locks' if kind == 'locks' else 'config'}/{kind}"


def judge(row, orders):
    """Describes what is wrong, or returns None."""
    locks, saved = play(row, *(f"{directory(row.kind, host)}/{'.'.join(row)}" for host in (1, 2)))
    creates_at_open = row.flags in ('r', 'rw')
    if row.kind in CANNOT_CREATE:
        results = {locks['winner'], locks['loser'], locks['then']}
        return None if results <= {'ENOLCK', 'EBADF'} else f'without a file: {locks}'
    if locks['open'] == 'EACCES' and row.users != 'one-user' and creates_at_open:
        return None  # there is no race: the loser's open has created the file, as on a disk
    if locks != orders[0][0]:
        return f'{locks}, but on a disk {orders[0][0]}'
    if row.kind == 'session' and creates_at_open:
        return None  # the loser's host owns the file, so the winner could not write it
    is_forbidden = row.flags != 'r' and (row.kind in ('session', 'guard') or '0644' in row.users)
    allowed = [(False, WINNERS)] if is_forbidden else [result for _, result in orders]
    return None if saved in allowed else f'saved {saved}, instead of one of {allowed}'


def make_directory(kind):
    path = directory(kind, 1)
    os.mkdir(path, 0o1777 if kind == 'sticky' else 0o777)
    if kind in RULES:
        os.setxattr(path, *RULES[kind])
    if 'quota' in kind:
        os.mkdir(path + '/used')
        subprocess.run([GOV, 'quota', path, '--files', '1000' if kind == 'quota' else '1'],
                       check=True, stdout=subprocess.DEVNULL)
    mounts.sync(HOST[2])


def rows_of(kind, words):
    rows = map(Row._make, itertools.product(
        [kind], FLAGS, ('flock', 'lockf'), ('blocking', 'at-once'), USERS,
        ('written', 'unwritten')))
    # A read-only open cannot write, and below a guard the loser's host cannot create.
    return [row for row in rows if set(words) <= set(row) and
            not (row.flags == 'r' and (row.early == 'written' or kind == 'guard'))]


def main(n_rows, *words):
    os.umask(0)
    os.mkdir(f'{TMP}/disk')
    fcntl.flock(os.open(f'{HOST[1]}/locks/held', os.O_RDONLY | os.O_CREAT, 0o644), fcntl.LOCK_EX)
    for kind in KINDS:
        rows = rows_of(kind, words)
        rows = random.sample(rows, min(len(rows), int(n_rows)))
        if not rows:
            continue
        make_directory(kind)
        # With two users, one of the opens can fail on a disk, and there is no race to compare.
        orders = [disk_results(row._replace(kind='plain', users='one-user')) for row in rows]
        with concurrent.futures.ProcessPoolExecutor(4, multiprocessing.get_context('fork')) as pool:
            wrong = [f"{' '.join(row)}: {problem}"
                     for row, problem in zip(rows, pool.map(judge, rows, orders)) if problem]
        ok(not wrong, f'L1: {kind}: {len(wrong)} of {len(rows)} races are wrong', *wrong[:5])
    print('done')


main(*sys.argv[5:])
