"""hearing.py MOUNT... TMP: watchers that come and go while host 1 writes beside them.

Each is a process of its own on host 2.  It watches, says so, and ends well when it is told
of the one change that it is waiting for.
"""
import ctypes
import fcntl
import os
import select
import signal
import socket
import subprocess
import sys
import threading
import time

from mounts import sync

libc = ctypes.CDLL(None, use_errno=True)
IN_CLOSE_WRITE = FAN_CLOSE_WRITE = 8
FAN_MARK_ADD, FAN_MARK_FILESYSTEM, FAN_EVENT_ON_CHILD = 1, 0x100, 0x08000000
CLONE_FILES, SYS_EXIT = 0x400, {'x86_64': 60}.get(os.uname().machine, 93)
PATIENCE = 30


def inotify(path):
    fd = libc.inotify_init1(0)
    assert libc.inotify_add_watch(fd, path.encode(), IN_CLOSE_WRITE) > 0
    return fd


def fanotify(path, how, mask):
    fd = libc.fanotify_init(0, os.O_RDONLY)
    if fd < 0 or libc.fanotify_mark(fd, FAN_MARK_ADD | how, ctypes.c_uint64(mask), -100,
                                    path.encode()) != 0:
        print('no', flush=True)
        os._exit(0)
    return fd


def ready():
    print('watches', flush=True)


def await_event(fd):
    os._exit(0 if select.select([fd], [], [], PATIENCE)[0] else 1)


def told(fd):
    ready()
    await_event(fd)


def told_of_it(fd, file):
    """Among all that happens on the file system."""
    ready()
    until = time.monotonic() + PATIENCE
    while select.select([fd], [], [], max(0, until - time.monotonic()))[0]:
        event = os.read(fd, 24)
        opened = int.from_bytes(event[16:20], sys.byteorder)
        if os.fstat(opened).st_ino == os.stat(file).st_ino:
            os._exit(0)
        os.close(opened)
    os._exit(1)


def own_table(file):
    def run():
        assert libc.unshare(CLONE_FILES) == 0
        told(inotify(file))
    threading.Thread(target=run).start()


def first_thread_ended(file):
    def run(fd):
        while os.listdir('/proc/%d/fd' % os.getpid()):
            time.sleep(0.001)
        told(fd)
    threading.Thread(target=run, args=(inotify(file),)).start()
    libc.syscall(SYS_EXIT, 0)


def in_a_socket(file):
    """As the service manager gets it, while a program is restarted."""
    here, there = socket.socketpair()
    fd = inotify(file)
    socket.send_fds(here, [b'x'], [fd])
    os.close(fd)
    ready()
    sys.stdin.readline()
    await_event(socket.recv_fds(there, 1, 1)[1][0])


def dnotify(file):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    fcntl.fcntl(os.open(os.path.dirname(file), os.O_RDONLY), fcntl.F_NOTIFY, fcntl.DN_MODIFY)
    ready()
    os._exit(signal.sigtimedwait([signal.SIGIO], PATIENCE) is None)


def bound(file):
    place = os.environ['PLACE']
    subprocess.run(['mount', '--bind', os.path.dirname(file), place], check=True)
    told(inotify(place))


CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount', '--mount-proc', '--net']
WAYS = {
    'the file': lambda file: told(inotify(file)),
    'its directory': lambda file: told(inotify(os.path.dirname(file))),
    'a bind mount, in a container': bound,
    'by a thread with descriptors of its own': own_table,
    'when his first thread has ended': first_thread_ended,
    'by a descriptor that is in a socket': in_a_socket,
    'by F_NOTIFY': dnotify,
    'the file, by fanotify': lambda file: told(fanotify(file, 0, FAN_CLOSE_WRITE)),
    'its directory, by fanotify': lambda file: told(fanotify(
        os.path.dirname(file), 0, FAN_CLOSE_WRITE | FAN_EVENT_ON_CHILD)),
    'the file system, by fanotify': lambda file: told_of_it(fanotify(
        file, FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE), file),
}


def write(path, text):
    with open(path, 'w') as f:
        f.write(text)


def burst(where, end):
    n = 0
    while not end.is_set():
        n += 1
        write('%s/%d' % (where, n % 16), str(n))


def unheard(mount):
    text = subprocess.run([os.environ['GOV'], 'debug', 'metrics', '-m', mount],
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    return next(int(line.split()[1]) for line in text.splitlines()
                if line.startswith('govfs_replay_unheard'))


def goes_unheard(mount):
    before, until = unheard(mount), time.monotonic() + 2 * PATIENCE
    while unheard(mount) == before and time.monotonic() < until:
        time.sleep(0.02)
    return time.monotonic() < until


def watcher_is_told(way, a, b, tmp):
    file = '/config/quiet/f'
    with subprocess.Popen([*(CONTAINER if 'container' in way else []), sys.executable,
                           __file__, way, b + file], env={**os.environ, 'PLACE': tmp + '/place'},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as watcher:
        if watcher.stdout.readline() == 'no\n':
            return None
        write(a + file, way + str(time.monotonic()))
        if 'socket' in way:  # gov.sync would have it raised in any case
            time.sleep(0.3)
        watcher.stdin.close()
        return watcher.wait() == 0


def main():
    a, b, _, tmp = sys.argv[1:5]
    os.mkdir(tmp + '/place')
    for name in 'busy', 'quiet':
        os.mkdir(a + '/config/' + name)
    write(a + '/config/quiet/f', '')
    sync(b)
    for name in 'busy', 'quiet':
        os.listdir(b + '/config/' + name)
    end = threading.Event()
    writers = [threading.Thread(target=burst, args=(a + '/config/busy', end)) for _ in range(2)]
    for writer in writers:
        writer.start()
    for way in WAYS:
        quiet = goes_unheard(b)
        print('%d\tno event is raised for what nobody watches' % (not quiet))
        heard = watcher_is_told(way, a, b, tmp)
        print('#\tnobody can watch %s here' % way if heard is None else
              '%d\tW1: who then watches %s is told' % (not heard, way))
        if not quiet:
            break
    end.set()
    for writer in writers:
        writer.join()
    print('done\t')


if sys.argv[1] in WAYS:
    WAYS[sys.argv[1]](sys.argv[2])
else:
    main()
