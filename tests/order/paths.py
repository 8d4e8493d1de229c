"""O3, O4: a call by a path, on a host whose replay is late, does what it would on a disk.

    paths.py SEED CASES SIGNALS DISK HERE THERE

A case is a change that is made THERE, a signal by which a program HERE learns of it, and a
call that this makes then, as nobody.  Its result, and the tree afterwards, are compared with
those of the same change and call in DISK.  SIGNALS is a list with commas; CASES so many of
all that there are, drawn by SEED; 0: all.  Prints what differs, and a sum.
"""
import ctypes
import errno
import fcntl
import itertools
import os
import random
import shutil
import subprocess
import sys

NOBODY = 65534
DELAY_MS = 25  # before each call of the replay
RENAME_NOREPLACE, RENAME_EXCHANGE = 1, 2
libc = ctypes.CDLL(None, use_errno=True)


def rename2(old, new, flags):
    if libc.renameat2(-100, old.encode(), -100, new.encode(), flags) != 0:
        raise OSError(ctypes.get_errno(), old)


def put(path, text, flags=os.O_CREAT | os.O_TRUNC):
    fd = os.open(path, os.O_WRONLY | flags, 0o644)
    os.write(fd, text.encode())
    os.close(fd)


def get(path):
    with open(path) as f:
        return f.read()


def script(word):
    return '#!/bin/sh\necho %s\n' % word


def prepare(top):
    os.mkdir(top)
    for name in 'one', 'two':
        os.mkdir(top + '/' + name)
        put('%s/%s/f' % (top, name), script(name))
        for path in name, name + '/f':
            os.chown(top + '/' + path, NOBODY, NOBODY)
            os.chmod(top + '/' + path, 0o755)
    os.symlink('one', top + '/link')


def shell(text):
    return lambda top: subprocess.run(text, shell=True, cwd=top, check=True)


CHANGES = {
    'content': lambda top: put(top + '/one/f', script('changed')),
    'cut': shell('truncate -s 15 one/f'),
    'replaced': shell('cp -p two/f t; mv t one/f'),
    'removed': shell('rm one/f'),
    'made anew': shell('rm one/f; cp -p two/f one/f'),
    'added': shell('cp -p two/f one/new'),
    'file closed': shell('chown 0 one/f; chmod 600 one/f'),
    'directory closed': shell('chown 0:0 one; chmod 700 one'),
    'link turned': shell('ln -sfn two link'),
    'link removed': shell('rm link'),
    'link to directory': shell('rm link; mv two link'),
    'directory moved': shell('mv one was'),
    'directory replaced': shell('mv one was; mv two one'),
    'directories exchanged': lambda top: rename2(top + '/one', top + '/two', RENAME_EXCHANGE),
    'directory anew': shell('rm -r one; cp -a two one'),
    'directory removed': shell('rm -r one'),
    'directory to link': shell('mv one was; ln -s two one'),
    'file to directory': shell('rm one/f; mkdir one/f'),
    'file to link': shell('ln -sf ../two/f one/f'),
    'hard link': shell('ln -f two/f one/f'),
}

# In between the name is absent, or root's alone, and the kernel may say so without asking.
GAPS = {'made anew', 'link to directory', 'directory replaced', 'directory anew',
        'directory to link', 'file to directory'}


def update(path):
    with open(path, 'r+') as f:
        f.write(f.read().upper())


# Each has the path that ends in the link.
OPENS = {
    'read': lambda d: get(d + '/f'),
    'list': lambda d: sorted(os.listdir(d)),
    'run': lambda d: subprocess.run([d + '/f'], stdout=subprocess.PIPE).stdout,
    'overwrite': lambda d: put(d + '/f', 'written', os.O_TRUNC),
    'append': lambda d: put(d + '/f', 'more', os.O_APPEND),
    'update': lambda d: update(d + '/f'),
}
OTHERS = {
    'stat': lambda d: os.stat(d + '/f').st_mode,
    'access': lambda d: os.access(d + '/f', os.R_OK),
    'readlink': os.readlink,
    'create': lambda d: put(d + '/new', 'created'),
    'create alone': lambda d: put(d + '/new', 'created', os.O_CREAT | os.O_EXCL),
    'mkdir': lambda d: os.mkdir(d + '/new'),
    'symlink': lambda d: os.symlink('f', d + '/new'),
    'unlink': lambda d: os.unlink(d + '/f'),
    'rename': lambda d: os.rename(d + '/f', d + '/new'),
    'chmod': lambda d: os.chmod(d + '/f', 0o711),
    'truncate': lambda d: os.truncate(d + '/f', 3),
    'setxattr': lambda d: os.setxattr(d + '/f', 'user.a', b'b'),
}
CALLS = {**OPENS, **OTHERS}


def until_made(make):
    while True:
        try:
            return make()
        except FileExistsError:
            pass


def by_flock(here, there, change):
    put(there, '')
    with open(there) as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        sync(os.path.dirname(here))
        with open(here) as wanted:
            change()
            fcntl.flock(held, fcntl.LOCK_UN)
            fcntl.flock(wanted, fcntl.LOCK_EX)


def by_name(take, free):
    def signal(here, there, change):
        take(there)
        change()
        free(there)
        until_made(lambda: take(here))
    return signal


def move_to(path):
    own = '%s.%d' % (path, os.stat(os.path.dirname(path)).st_dev)  # this mount's
    put(own, '')
    rename2(own, path, RENAME_NOREPLACE)


def after(call):
    def signal(here, there, change):
        change()
        call(here)
    return signal


def sync(path):
    os.getxattr(path, 'gov.sync')


# How it is told, and the calls that are promised to be fresh then.
SIGNALS = {
    'flock': (by_flock, CALLS),
    'mkdir': (by_name(os.mkdir, os.rmdir), CALLS),
    'excl': (by_name(lambda path: put(path, '', os.O_CREAT | os.O_EXCL), os.unlink), CALLS),
    'rename': (by_name(move_to, os.unlink), CALLS),
    'sync': (after(lambda here: sync(os.path.dirname(here))), CALLS),
    'call': (after(os.mkdir), OPENS),
    'strict': (after(lambda here: None), OPENS),
}


def as_nobody(call, top):
    read, write = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.setgroups([])
            os.setgid(NOBODY)
            os.setuid(NOBODY)
            try:
                result = call(top + '/link')
            except OSError as e:
                result = errno.errorcode[e.errno]
            os.write(write, repr(result).encode())
        finally:
            os._exit(0)
    os.close(write)
    with open(read) as f:
        result = f.read()
    os.waitpid(child, 0)
    return result


def look(d):
    """So that the kernel has all of it cached, absent names too."""
    return get(d + '/f'), os.listdir(d), os.path.exists(d + '/new'), os.stat(d + '/f')


def tree(top):
    found = {}
    for above, dirs, files in os.walk(top):
        for path in (os.path.join(above, name) for name in dirs + files):
            st = os.lstat(path)
            found[os.path.relpath(path, top)] = (
                oct(st.st_mode), st.st_uid,
                os.readlink(path) if os.path.islink(path) else os.path.isdir(path) or get(path),
                [x for x in os.listxattr(path, follow_symlinks=False) if x.startswith('user.')])
    return found


def delay(mount, ms):
    subprocess.run(['gov', 'debug', 'fault', '--state', os.path.dirname(mount) + '/state', '--',
                    'replay_delay_ms', str(ms)], check=True)


def try_case(n, signal, change, call, disk, here, there):
    """Returns what differs, and whether the replay was late after the change."""
    on_disk, a, b = '%s/case' % disk, *('%s/config/%d' % (m, n) for m in (here, there))
    late = []

    def change_there():
        delay(here, DELAY_MS)
        CHANGES[change](b)
        os.unlink(b + '.mark')
        late.append(os.path.lexists(a + '.mark'))  # which the kernel says without asking

    prepare(on_disk)
    CHANGES[change](on_disk)
    want = as_nobody(CALLS[call], on_disk), tree(on_disk)
    shutil.rmtree(on_disk)
    prepare(b)
    put(b + '.mark', '')
    sync(here)
    os.lstat(a + '.mark')
    as_nobody(look, a)
    SIGNALS[signal][0](*('%s/locks/%d' % (m, n) for m in (here, there)), change_there)
    result = as_nobody(CALLS[call], a)
    delay(here, 0)
    if result in ("'ENOENT'", "'EACCES'") and change in GAPS and SIGNALS[signal][1] is OPENS:
        sync(here)
        result = as_nobody(CALLS[call], a)
    sync(there)
    got = result, tree(b)
    if got[0] != want[0]:
        return '%s, not %s' % (got[0], want[0]), late[0]
    return ', '.join('%s is %s, not %s' % (name, got[1].get(name), want[1].get(name))
                     for name in sorted({*got[1], *want[1]})
                     if got[1].get(name) != want[1].get(name)), late[0]


def main(seed, n_cases, signals, *places):
    cases = [(signal, *pair) for signal in signals.split(',')
             for pair in itertools.product(CHANGES, SIGNALS[signal][1])]
    if int(n_cases) != 0:
        cases = random.Random(seed).sample(cases, min(int(n_cases), len(cases)))
    n_wrong = n_late = 0
    for n, case in enumerate(cases):
        wrong, late = try_case(n, *case, *places)
        n_wrong += wrong != ''
        n_late += late
        if wrong:
            print('%s, %s, %s: %s' % (*case, wrong), flush=True)
    print('%d cases, %d with a late replay, %d wrong' % (len(cases), n_late, n_wrong))
    return n_wrong != 0 or n_late == 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
