"""As much of a service manager as restart.t needs: it runs a daemon, keeps what that
leaves, and gives it to the next (FDSTORE of sd_notify(3), sd_listen_fds(3)).

    manager.py SOCKET PROGRAM [ARGUMENT...]

Starts it again when it has ended with 0 and left something; of that the state is lost
where SOCKET.loses is there.
"""
import array, os, socket, sys


def message(s, kept):
    """One of the daemon's: what it leaves, or takes back."""
    text, extra, _, _ = s.recvmsg(4096, socket.CMSG_SPACE(64),
        socket.MSG_CMSG_CLOEXEC)
    said = dict(line.split('=', 1) for line in text.decode().splitlines())
    fds = array.array('i')
    for _, kind, data in extra:
        if kind == socket.SCM_RIGHTS:
            fds.frombytes(data)
    if 'FDSTORE' in said:
        os.fstat(fds[0])  # as systemd does, since 254
    if 'FDSTOREREMOVE' in said:
        if said['FDNAME'] in kept:
            os.close(kept.pop(said['FDNAME']))
    elif 'FDSTORE' in said:
        kept[said['FDNAME']] = fds[0]
    for fd in fds if 'BARRIER' in said else []:
        os.close(fd)


def run(args, kept):
    pid = os.fork()
    if pid:
        return pid
    high = [os.dup2(fd, 100 + i, False) for i, fd in enumerate(kept.values())]
    for i, fd in enumerate(high):
        os.dup2(fd, 3 + i)
    os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(kept)),
        LISTEN_FDNAMES=':'.join(kept))
    os.execv(args[0], args)


def main():
    path, args = sys.argv[1], sys.argv[2:]
    s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    s.bind(path)
    s.settimeout(0.02)
    os.environ['NOTIFY_SOCKET'] = path
    kept = {}
    while True:
        pid = run(args, kept)
        ended = 0
        while not ended:
            try:
                message(s, kept)
            except TimeoutError:
                ended, status = os.waitpid(pid, os.WNOHANG)
        if status != 0 or not kept:
            return status != 0
        if os.path.exists(path + '.loses'):
            os.close(kept.pop('state'))


sys.exit(main())
