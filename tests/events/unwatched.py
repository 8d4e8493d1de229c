"""unwatched.py MOUNT... TMP: host 1 writes in bursts, watchers on host 2 come and go.

Each watcher is a process of its own.  For each line that it is sent it says whether it
has heard anything since the last one.
"""
import ctypes
import fcntl
import os
import select
import signal
import subprocess
import sys

from mounts import sync

libc = ctypes.CDLL(None, use_errno=True)
CLOSE_WRITE, IN_DELETE_SELF = 8, 0x400
FAN_MARK_ADD, FAN_MARK_FILESYSTEM, FAN_EVENT_ON_CHILD = 1, 0x100, 0x08000000
CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount', '--net']
BURST = 20  # more than LIMIT_PRUNE_CALLS
BURSTS = 1000  # a spared directory takes 100, and as many again whenever the machine stalls


def inotify(path, mask=CLOSE_WRITE):
    fd = libc.inotify_init1(0)
    assert libc.inotify_add_watch(fd, path.encode(), mask) > 0
    return lambda: bool(select.select([fd], [], [], 0)[0] and os.read(fd, 1 << 20))


def fanotify(path, how=0, mask=CLOSE_WRITE):
    fd = libc.fanotify_init(0, os.O_RDONLY)
    if fd < 0 or libc.fanotify_mark(fd, FAN_MARK_ADD | how, ctypes.c_uint64(mask), -100,
                                    path.encode()) != 0:
        return lambda: None

    def heard():
        names = []
        while select.select([fd], [], [], 0)[0]:
            opened = int.from_bytes(os.read(fd, 24)[16:20], sys.byteorder)
            names.append(os.readlink('/proc/self/fd/%d' % opened))
            os.close(opened)
        return any(name.endswith('/f') for name in names)
    return heard


def dnotify(where):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    fcntl.fcntl(os.open(where, os.O_RDONLY), fcntl.F_NOTIFY,
                fcntl.DN_MODIFY | fcntl.DN_MULTISHOT)
    return lambda: signal.sigtimedwait([signal.SIGIO], 0) is not None


def bound(where):
    subprocess.run(['mount', '--bind', where, sys.argv[3]], check=True)
    return inotify(sys.argv[3])


WAYS = {
    'the file': lambda where: inotify(where + '/f'),
    'the directory': inotify,
    'the directory, from a container': inotify,
    'a bind mount in a container': bound,
    'by F_NOTIFY': dnotify,
    'the file by fanotify': lambda where: fanotify(where + '/f'),
    'the directory by fanotify': lambda where: fanotify(
        where, mask=CLOSE_WRITE | FAN_EVENT_ON_CHILD),
    # To mark it by that path looks the directory up; by another it would stay silent.
    'the file system by fanotify': lambda where: fanotify(where, FAN_MARK_FILESYSTEM),
}


def result(good, text):
    print('%d\t%s' % (not good, text))


def replayed(what='ops'):
    with open(B + '/.gov/metrics') as f:
        return next(int(line.split()[1]) for line in f
                    if line.startswith('govfs_replay_%s ' % what))


def write(path):
    text = os.urandom(8).hex()
    with open(A + path, 'w') as f:
        f.write(text)
    sync(B)  # its event has been raised
    return text


def publish(path):
    text = write(path + '.new')
    os.rename(A + path + '.new', A + path)
    sync(B)
    return text


def looked_at(name):
    where = '/config/%s/below' % name
    os.makedirs(A + where)
    write(where + '/f')
    os.listdir(B + where)
    os.stat(B + where + '/f')
    return where


def falls_silent(path, change=write):
    for _ in range(BURSTS):
        before = replayed()
        for _ in range(BURST):
            change(path)
        if replayed() == before:
            return True
    return False


def try_way(way, where):
    result(falls_silent(where + '/f'), 'no event is raised where somebody has only looked')
    with subprocess.Popen([*(CONTAINER if 'container' in way else []), sys.executable, __file__,
                           way, B + where, TMP + '/place'], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as watcher:
        def heard():
            print(file=watcher.stdin, flush=True)
            return watcher.stdout.readline().strip()

        if heard() == 'None':
            print('#\tnobody can watch %s here' % way)
            return
        result(all(write(where + '/f') and heard() == 'True' for _ in range(10 * BURST)),
               'W1: who then watches %s is told of each write' % way)


def main():
    os.mkdir(TMP + '/place')
    for n, way in enumerate(WAYS):
        try_way(way, looked_at(n))

    where = looked_at('spared')
    fd, before = libc.inotify_init1(0), replayed('prunes')
    libc.inotify_add_watch(fd, (B + where).encode(), CLOSE_WRITE)
    for _ in range(15 * BURST):
        write(where + '/f')
    result(replayed('prunes') == before + 1, 'the kernel is asked once about a watched directory')
    os.close(fd)
    result(falls_silent(where + '/f'), 'events end when the watcher has gone')

    where = looked_at('names')
    result(falls_silent(where + '/f', publish), 'so do those of names that come and go')
    text = publish(where + '/f')
    with open(B + where + '/f') as f:
        result(f.read() == text and os.listdir(B + where) == ['f'], 'who looks finds the last')

    where = looked_at('moved')
    heard, gone = inotify(B + where + '/f'), inotify(B + where + '/f', IN_DELETE_SELF)
    result(falls_silent(where + '/other'), 'a watched file keeps no events of those beside it')
    os.rename(A + '/config/moved', A + '/config/away')
    write('/config/away/below/f')
    result(heard(), 'W1: its watcher is told, though its forgotten directory has moved')
    os.unlink(A + '/config/away/below/f')
    sync(B)
    result(gone(), 'W1: and of its end')
    print('done\t')


if sys.argv[1] in WAYS:
    has_heard = WAYS[sys.argv[1]](sys.argv[2])
    for _ in sys.stdin:
        print(has_heard(), flush=True)
else:
    A, B, _, TMP = sys.argv[1:5]
    main()
