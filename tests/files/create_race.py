"""Staged sequences for create_race.t.  The winner is on host 1, and the loser on host 2."""
import os
import subprocess

from actors import GOV, HOST, Actor, cluster, eq, ok, read, run_tests, synced, until

OVERWRITE = 'os.O_WRONLY | os.O_CREAT | os.O_TRUNC'
UPDATE = 'os.O_RDWR | os.O_CREAT | os.O_TRUNC'
LOCK = 'flock(fd, LOCK_EX | LOCK_NB)'
READ = 'os.pread(fd, 99, 0).decode()'


def directories(name, **attributes):
    """A new directory, on hosts 1 and 2."""
    paths = [f'{host}/config/{name}' for host in HOST[1:3]]
    os.mkdir(paths[0], 0o777)
    for attribute, value in attributes.items():
        os.setxattr(paths[0], 'gov.' + attribute, value.encode())
    synced(2)
    return paths


def program(directory, flags, uid=0):
    actor = Actor(directory)
    actor(f'os.setgroups([]); os.setgid({uid}); os.setuid({uid})')
    assert actor.open('f', flags) is None
    return actor


def commit(actor, text):
    return actor(f'os.write(fd, b{text!r}); os.fsync(fd)')


def save(path, text, mode=0o644):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), 'w') as file:
        file.write(text)
    synced(2)


def close_in_order(*actors):
    """The kernel forgets each deleted file before the next one is closed."""
    for actor in actors:
        actor('os.close(fd)')
        for _ in range(5):
            synced(2)


def test_replaced():
    first, second = directories('replaced')
    loser = program(second, OVERWRITE)
    save(f'{first}/f', 'winner')
    commit(loser, 'one')
    synced(2)
    reader = program(second, 'os.O_RDONLY')
    save(f'{first}/new', 'replacement')
    os.rename(f'{first}/new', f'{first}/f')
    synced(2)
    loser("os.write(fd, b'two')")
    close_in_order(reader, loser)
    eq(read(f'{second}/f'), 'replacement', 'the host survives a loser whose file was replaced')


def test_second_expiry():
    _, here = directories('expiry', lifetime='ttl=2s')
    first = program(here, 'os.O_WRONLY | os.O_CREAT | os.O_APPEND')
    commit(first, 'one')
    until(lambda: not os.listdir(here))
    eq(commit(first, 'two'), None, 'T6: a writer creates its expired file again')
    synced(2)
    second = program(here, 'os.O_WRONLY | os.O_CREAT | os.O_APPEND')
    ok(until(lambda: not os.listdir(here)), 'the file expires again, with two writers')
    close_in_order(second, first)
    eq(first("os.mkdir('../alive')"), None, 'the host survives their closes')


def test_deleted():
    for event in 'deletion', 'reload':
        first, second = directories(event)
        loser, winner = program(second, UPDATE), program(first, UPDATE)
        eq([winner(LOCK), loser(LOCK)], [None, 'EAGAIN'], 'L1: only the winner gets the lock')
        if event == 'reload':
            cluster('restart', '2')
        commit(winner, 'pid')
        winner("os.unlink('f'); os.close(fd)")
        synced(2)
        eq([loser('flock(fd, LOCK_EX)'), loser(READ), loser("os.write(fd, b'2')")],
           [None, 'pid', 1], f'after a {event}, the loser locks, reads and writes the deleted file')


def test_private_winner():
    for flags, error in (UPDATE, 'EACCES'), (OVERWRITE, 'EBADF'):
        first, second = directories(f'private.{error}')
        loser = program(second, flags, 60002)
        save(f'{first}/f', 'secret', 0o600)
        eq(loser(LOCK), 'ENOLCK', 'F2: the loser cannot lock a file that it may not open')
        synced(2)
        why = subprocess.run([GOV, 'why', f'{second}/f'], capture_output=True, text=True).stdout
        ok('created the file first' in why, 'gov why has the reason', why)
        eq([loser(READ), commit(loser, 'changed')], [error, 'EACCES'], 'F2: nor read or write it')
        eq(read(f'{first}/f'), 'secret', "the winner's content stays")


def test_private_winner_without_lock():
    first, second = directories('unlocked', check='json')
    loser = program(second, 'os.O_RDWR | os.O_CREAT', 60002)
    save(f'{first}/f', '"secret"', 0o600)
    eq([loser(READ), loser(READ)], ['EACCES'] * 2, 'F2: not even the first read shows the file')


def test_winners_size():
    first, second = directories('size', check='json')
    loser = program(second, 'os.O_RDWR | os.O_CREAT')
    save(f'{first}/f', '12345')
    eq(loser('os.fstat(fd).st_size'), 5, "L8: the loser finds the winner's size before it reads")


def test_teammate():
    first, second = directories('team')
    loser = program(second, 'os.O_WRONLY | os.O_CREAT | os.O_APPEND', 60002)
    loser("reader = opened('f', os.O_RDONLY)")
    save(f'{first}/f', 'shared', 0o660)
    os.chown(f'{first}/f', 0, 60002)
    eq([loser(LOCK), loser('os.pread(reader, 99, 0).decode()')], [None, 'shared'],
       "the file's group admits the loser, also through a read-only descriptor")


def test_empty_winner():
    first, second = directories('empty')
    loser = program(second, OVERWRITE, 60002)
    save(f'{first}/f', '', 0o600)
    loser('os.fsync(fd)')
    eq(commit(loser, 'changed'), 'EACCES', "F2: a commit without effect gives no creator's access")


def test_write_only_winner():
    for mode, result in (0o622, 'EACCES'), (0o666, 'winner loser'):
        first, second = directories(f'log{mode:o}', lifetime='ttl=1h')
        loser = program(second, 'os.O_RDWR | os.O_CREAT | os.O_APPEND', 60002)
        save(f'{first}/f', 'winner ', mode)
        eq(commit(loser, 'loser'), None, f'the loser appends to a file of mode {mode:o}')
        synced(2)
        eq(loser(READ), result, 'F2: it reads only if that mode allows it')


def test_lock_query():
    first, second = directories('query')
    loser, winner = program(second, OVERWRITE), program(first, OVERWRITE)
    winner('posix(F_WRLCK)')
    eq(loser('ranged(F_GETLK, F_WRLCK)[0] == F_WRLCK'), True, "L1: F_GETLK finds the winner's lock")


def test_guard():
    _, here = directories('guarded', guard='/locks/guard')
    job = program(here, OVERWRITE)
    eq(job(LOCK), 'ENOLCK', 'L1: a new file cannot be locked before its guard')
    job("flock(opened('../../locks/guard'), LOCK_EX)")
    eq([job(LOCK), commit(job, 'pid')], [None, None], 'after the guard, it is locked and written')


def test_rejected():
    first, second = directories('rejected', check='json')
    job = program(second, OVERWRITE)
    job("other = opened('f', os.O_WRONLY)")
    eq([commit(job, '{'), job(LOCK)], ['EINVAL', 'ENOLCK'], 'L1: a rejected save gets no lock')
    eq(job('flock(other, LOCK_EX)'), 'ENOLCK', 'also through its other descriptor')
    job('os.close(fd)')
    synced(1)
    eq(os.listdir(first), [], 'F11: and leaves no file')


def errors_of(directory, *bodies):
    """Each host repeats each body, until an error."""
    loop = f"end = time.monotonic() + {os.environ['HABIT_SECONDS']}\nwhile time.monotonic() < end:"
    actors = [Actor(f'{host}/{directory}').start(loop + body)
              for host in HOST[1:] for body in bodies]
    return {actor.wait(100) for actor in actors} - {None}


def test_holders_delete():
    body = '''
        fd = opened('deleted', os.O_CREAT | os.%s)
        try:
            flock(fd, LOCK_EX | LOCK_NB)
            if os.path.samestat(os.fstat(fd), os.stat('deleted')):
                os.unlink('deleted')
        except (BlockingIOError, FileNotFoundError):
            pass
        os.close(fd)'''
    eq(errors_of('locks', *[body % 'O_RDWR', body % 'O_RDONLY'] * 2), set(),
       'F14: an open with O_CREAT succeeds while holders delete their lock file')


def test_shared_ttl_file():
    write = f"fd = opened(name, {OVERWRITE}); os.write(fd, os.urandom(4)); os.close(fd)"
    eq(errors_of('status', *[f"name = 'shared'; {write}"] * 2,
                 f"name = str(os.getpid()); {write}; os.rename(name, 'shared')"), set(),
       'F14: an open with O_CREAT succeeds while other hosts replace the TTL file')


os.umask(0)
run_tests(globals(), 800)
print('done')
