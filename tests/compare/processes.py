"""The processes that make the calls of a sequence (sequences.py)."""
import errno
import fcntl
import mmap
import os
import select
import signal
import socket
import struct

PATHS = {'f': 'd/f', 'g': 'd/g', 'p': 'p', 'o': 'd/f.old', 'l': 'l', 'd': 'd'}
IDS = {'0': 0, '1': 47001, '2': 47002, '9': 47009, '-': -1}
FLAGS = {'r': os.O_RDONLY, 'w': os.O_WRONLY, 'u': os.O_RDWR, 'c': os.O_CREAT, 't': os.O_TRUNC,
         'a': os.O_APPEND, 'x': os.O_EXCL, 's': os.O_DSYNC}
LOCKS = {'ex': fcntl.LOCK_EX | fcntl.LOCK_NB, 'sh': fcntl.LOCK_SH | fcntl.LOCK_NB,
         'un': fcntl.LOCK_UN}
ACL = 'system.posix_acl_access'
HANG_S = 60


def attempt(call, *arguments):
    try:
        result = call(*arguments)
        return result if isinstance(result, str) else 'ok'
    except OSError as e:
        return errno.errorcode[e.errno]


def short(content):
    return repr(content.replace(b'8' * 1000, b'K'))[1:]


def become(user):
    if user != '0' and os.getuid() == 0:
        os.setgroups([IDS['9']])
        os.setgid(IDS[user])
        os.setuid(IDS[user])


class Calls:
    """What a process can do.  A slot is the number by which a sequence names a descriptor."""

    def __init__(self, top):
        self.top, self.fds = top, {}

    def at(self, name):
        return f'{self.top}/{PATHS[name]}' if name in PATHS else self.fds.get(name, 999)

    def open(self, slot, name, flags):
        fd = os.open(self.at(name), sum(FLAGS[flag] for flag in flags), 0o640)
        if self.fds.setdefault(slot, fd) != fd:  # as a shell's redirection does
            os.dup2(fd, self.fds[slot])
            os.close(fd)

    def dup(self, slot, to):
        fd = self.at(slot)
        self.fds[to] = os.dup2(fd, self.fds[to]) if to in self.fds else os.dup(fd)

    def close(self, slot):
        os.close(self.fds.pop(slot, 999))

    def bytes_of(self, text):
        return b'8' * 6000 if text == 'big' else text.encode()

    def write(self, slot, text):
        os.write(self.at(slot), self.bytes_of(text))

    def pwrite(self, slot, text, at):
        os.pwrite(self.at(slot), self.bytes_of(text), int(at))

    def read(self, slot):
        return short(os.pread(self.at(slot), 99999, 0))

    def ftruncate(self, slot, size):
        os.ftruncate(self.at(slot), int(size))

    def truncate(self, name, size):
        os.truncate(self.at(name), int(size))

    def fsync(self, slot):
        os.fsync(self.at(slot))

    def flock(self, slot, how):
        fcntl.flock(self.at(slot), LOCKS[how])

    def lockf(self, slot, how):
        fcntl.lockf(self.at(slot), LOCKS[how])

    def chmod(self, name, mode):
        os.chmod(self.at(name), int(mode, 8))

    def chown(self, name, user, group):
        os.chown(self.at(name), IDS[user], IDS[group])

    def touch(self, name):
        os.utime(self.at(name))

    def rename(self, name, to):
        os.rename(self.at(name), self.at(to))

    def link(self, name, to):
        os.link(self.at(name), self.at(to))

    def unlink(self, name):
        os.unlink(self.at(name))

    def backup(self, name, to, new):
        """As mv -b: name becomes to, and new becomes name."""
        self.rename(name, to)
        self.rename(new, name)

    def relink(self, name, new):
        """As cp -l --remove-destination."""
        self.unlink(name)
        self.link(new, name)

    def cat(self, name):
        return self.briefly(name, 'r', self.read)

    def sync(self, name):
        self.briefly(name, 'r', self.fsync)

    def setfacl(self, name, bits):
        entries = (1, 6, -1), (2, int(bits), IDS['2']), (4, 0, -1), (16, 6, -1), (32, 0, -1)
        os.setxattr(self.at(name), ACL,
                    struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *e) for e in entries))

    def stat(self, name):
        s = os.stat(self.at(name))
        return f'{s.st_mode & 0o7777:o} {s.st_uid % 10}:{s.st_gid % 10} n{s.st_nlink} {s.st_size}B'

    def save(self, name, flags, text, lock):
        self.briefly(name, flags,
                     lambda slot: (lock == '-' or self.flock(slot, lock), self.write(slot, text)))

    def briefly(self, name, flags, call):
        self.open('brief', name, flags)
        try:
            return call('brief')
        finally:
            self.close('brief')

    def tree(self):
        found = []
        for name in 'fgp':
            status = attempt(self.stat, name)
            if status != 'ENOENT':
                acl = attempt(lambda: f' acl{os.getxattr(self.at(name), ACL)[14]}')
                found.append(f"{name}={attempt(self.cat, name)} {status}{acl * (acl[0] == ' ')}")
        return ', '.join(found)


def serve(calls, channel, childs_channel):
    while message := os.read(channel, 999).decode():
        actor, call, *arguments = message.split()
        if call == 'exit':
            return
        if call == 'fork':
            child = os.fork()
            if child == 0:
                return serve(calls, childs_channel, None)
            answer = str(child)
        elif call == 'reap':
            answer = str(os.wait()[0])
        elif actor[1:2] in ('+', '!'):
            with mmap.mmap(-1, 9999) as shared:
                child = os.fork()
                if child == 0:
                    become(actor[2:] or '0')
                    shared.write(attempt(getattr(calls, call), *arguments).encode())
                    return
                os.waitpid(child, 0)
                answer = shared.read().rstrip(b'\0').decode()
            if '!' in actor:
                answer += ', then ' + attempt(calls.stat, arguments[0])
        else:
            answer = attempt(getattr(calls, call), *arguments)
        os.write(channel, answer.encode())


class Processes:
    def __init__(self, here, there, users):
        self.unstarted = dict(zip('acr', zip((here, here, there), users)))
        self.channels = {name: socket.socketpair(type=socket.SOCK_SEQPACKET) for name in 'abcr'}
        self.pids = {}

    def start(self, actor):
        top, user = self.unstarted.pop(actor)
        self.pids[actor] = os.fork()
        if self.pids[actor] != 0:
            return
        try:
            # govfsd looks at the table of descriptors, so it is the same in every run.
            ends = [os.dup(self.channels[name][1].fileno()) for name in (actor, 'b')]
            os.dup2(ends[0], 0)
            os.dup2(ends[1], 1)
            os.closerange(3, 1024)
            os.setsid()
            become(user)
            serve(Calls(top), 0, 1)
        finally:
            os._exit(0)

    def do(self, step):
        actor, call = step[0], step.split()[1]
        if actor in self.unstarted:
            self.start(actor)
        if actor not in self.pids:
            return 'gone'
        channel = self.channels[actor][0]
        if call == 'kill':
            os.kill(self.pids[actor], signal.SIGKILL)
        else:
            channel.send(step.encode())
        if call in ('kill', 'exit'):
            pid = self.pids.pop(actor)
            if actor == 'b' and 'a' in self.pids:
                self.do('a reap')
            else:
                os.waitpid(pid, 0)
            return 'ok'
        if not select.select([channel], [], [], 2 * HANG_S)[0]:
            raise RuntimeError(f'no answer to {step}')
        answer = channel.recv(9999).decode()
        if call == 'fork':
            self.pids['b'], answer = int(answer), 'ok'
        return answer
