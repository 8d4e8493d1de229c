"""The steps that a racing thread can take.  Each call is logged with its result."""
import ctypes
import errno
import fcntl
import mmap
import os
import random
import signal
import stat
import struct
import threading
import time
from os import O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY

USERS = (0, 60001, 60002)
CWD, SYS_OPENAT2 = -100, 437
CONTENTS = (b'1\n', b'{"a": 2}\n', b'not json\n', b'[' + b'3,' * 3000 + b'3]\n', b'#!/bin/true\n')
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = libc.lseek.restype = ctypes.c_long
L = ctypes.c_long


class Caller:
    """One thread.  It calls libc directly, because Python would hide EINTR."""

    def __init__(self, seed, top, names, log, label):
        self.random = random.Random(seed)
        self.top, self.names, self.log, self.label = top, names, log, label
        self.fds, self.inotify, self.is_relative = [], None, False

    def pick(self, *choices):
        return self.random.choice(choices)

    def path(self):
        name = self.pick(*self.names)
        return os.fsencode(name if self.is_relative else f'{self.top}/{name}')

    def node(self):
        """Sometimes a directory, but never the round's own."""
        path = self.path()
        parent = os.path.dirname(path)
        return parent if parent not in (b'', os.fsencode(self.top)) and self.pick(0, 1) else path

    def call(self, function, *args, kind=None):
        began = time.monotonic()
        result = getattr(libc, function)(*args)
        error = errno.errorcode.get(ctypes.get_errno(), '?') if result == -1 else 'ok'
        took = time.monotonic() - began
        shown = [repr(a.replace(os.fsencode(self.top), b'')[:24])[1:] if isinstance(a, bytes) else
                 f'{a:#o}' for a in args if isinstance(a, (bytes, int))]
        os.write(self.log, f'{began:.5f} {took:.4f} {self.label} {threading.get_native_id()} '
                 f'{kind or function} {error} {" ".join(shown)} = {result:#o}\n'.encode())
        return result

    def open(self, flags, path=None):
        path = path or self.path()
        # Unless a link is in the way, such an open cannot miss its directory.
        is_sure = flags & (O_CREAT | os.O_PATH) == O_CREAT
        is_sure &= os.path.dirname(path) == os.fsencode(self.top)
        if is_sure and self.pick(0, 1):
            return self.call('open', path, flags | os.O_NOFOLLOW, 0o777, kind='create')
        return self.call('open', path, flags, 0o777)

    def opened(self, flags, path=None):
        fd = self.open(flags, path)
        if fd >= 0:
            yield fd
            self.call('close', fd)

    def some_fd(self):
        if self.fds and self.pick(0, 1, 1):
            return [self.pick(*self.fds)]
        return self.opened(self.pick(O_RDWR, O_RDWR | O_CREAT, O_RDONLY))

    def write(self, fd):
        data = self.pick(*CONTENTS)
        self.call('write', fd, data, L(len(data)))

    def out(self):
        return ctypes.create_string_buffer(8192)

    def step_save(self):
        for fd in self.opened(O_WRONLY | O_CREAT | O_TRUNC):
            self.write(fd)

    def step_append(self):
        for fd in self.opened(O_WRONLY | O_CREAT | O_APPEND):
            self.write(fd)

    def step_excl(self):
        for fd in self.opened(self.pick(O_WRONLY, O_RDWR) | O_CREAT | O_EXCL):
            self.write(fd)

    def step_create(self):
        for _ in self.opened(self.pick(O_RDONLY, O_RDWR, O_RDWR) | O_CREAT):
            pass

    def step_touch(self):
        for fd in self.opened(self.pick(O_RDONLY, O_WRONLY, O_RDWR) | O_CREAT):
            self.call('futimens', fd, None)

    def step_replace(self):
        path = self.path()
        temporary = path + b'.%d' % threading.get_native_id()
        for fd in self.opened(O_WRONLY | O_CREAT | O_EXCL, temporary):
            self.write(fd)
        if self.call('rename', temporary, path) != 0:
            self.call('unlink', temporary)

    def step_read(self):
        for fd in self.opened(O_RDONLY):
            self.call('fstat', fd, self.out())
            self.call('read', fd, self.out(), L(8192))

    def step_keep(self):
        if len(self.fds) > self.pick(0, 1, 2):
            self.call('close', self.fds.pop(0))
        fd = self.open(self.pick(O_RDONLY, O_WRONLY, O_RDWR) | self.pick(0, O_CREAT) |
                       self.pick(0, 0, O_TRUNC, O_APPEND, os.O_SYNC, os.O_PATH))
        if fd >= 0:
            self.fds.append(fd)

    def step_io(self):
        for fd in self.some_fd():
            self.call('lseek', fd, L(0), self.pick(os.SEEK_SET, os.SEEK_END))
            if self.pick(0, 1):
                self.call('read', fd, self.out(), L(8192))
            self.write(fd)

    def step_fsync(self):
        for fd in self.some_fd():
            self.call('fsync', fd)

    def step_dup(self):
        for fd in self.some_fd():
            self.call('close', os.dup(fd))

    def step_reopen(self):
        for fd in self.some_fd():
            again = self.call('open', b'/proc/self/fd/%d' % fd, self.pick(O_RDONLY, O_RDWR),
                              kind='reopen')
            if again >= 0:
                self.call('close', again)

    def step_resize(self):
        for fd in self.some_fd():
            self.call(*self.pick(('ftruncate', fd, L(self.pick(0, 1, 5000))),
                                 ('fallocate', fd, self.pick(0, 1), L(0), L(5000))))

    def step_fattr(self):
        for fd in self.some_fd():
            self.call(*self.pick(('fchmod', fd, self.pick(0o777, 0o755)), ('futimens', fd, None),
                                 ('fchown', fd, self.pick(*USERS), -1), ('fstat', fd, self.out()),
                                 ('fsetxattr', fd, b'user.x', b'f', L(1), 0),
                                 ('flistxattr', fd, self.out(), L(8192))))

    def step_copy(self):
        for source in self.opened(O_RDONLY):
            for fd in self.opened(O_WRONLY | O_CREAT | O_TRUNC):
                self.call(*self.pick(('copy_file_range', source, None, fd, None, L(9000), 0),
                                     ('sendfile', fd, source, None, L(9000))))

    def step_mmap(self):
        """The kernel touches the page for us, so a truncation gives EFAULT instead of SIGBUS."""
        for fd in self.some_fd():
            how = self.pick(mmap.MAP_PRIVATE, mmap.MAP_SHARED)
            address = self.call('mmap', None, L(4096), 3, how, fd, L(0))
            if address != -1:
                self.call('getrandom', L(address), L(1), 0, kind='fault')
                if self.pick(0, 1):
                    self.call('msync', L(address), L(4096), 4)
                self.call('munmap', L(address), L(4096))

    def lock(self, fd, *args):
        """A timer ends the wait, because kept descriptors hold locks in any order."""
        timer = threading.Timer(0.1, signal.pthread_kill, (threading.get_ident(), signal.SIGUSR1))
        timer.start()
        if self.call(*args, kind='lock') == 0 and self.pick(0, 1):
            self.write(fd)
        timer.cancel()
        timer.join()

    def step_flock(self):
        for fd in self.some_fd():
            self.lock(fd, 'flock', fd, self.pick(fcntl.LOCK_SH, fcntl.LOCK_EX, fcntl.LOCK_UN) |
                      self.pick(0, fcntl.LOCK_NB))

    def step_range(self):
        for fd in self.some_fd():
            kind = self.pick(fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_UNLCK)
            where = struct.pack('hhqqi4x', kind, 0, self.pick(0, 1, 2), self.pick(0, 1), 0)
            how = self.pick(fcntl.F_SETLK, fcntl.F_SETLKW, fcntl.F_GETLK, fcntl.F_OFD_SETLKW)
            self.lock(fd, 'fcntl', fd, how, ctypes.create_string_buffer(where))

    def step_tmpfile(self):
        fd = self.call('open', self.node(), os.O_TMPFILE | O_RDWR, 0o777, kind='tmpfile')
        if fd >= 0:
            self.call('close', fd)

    def step_flink(self):
        for fd in self.some_fd():
            self.call('linkat', CWD, b'/proc/self/fd/%d' % fd, CWD, self.path(), 0x400)

    def step_openat2(self):
        how = struct.pack('QQQ', self.pick(O_RDONLY, O_WRONLY | O_APPEND, os.O_PATH), 0, 0)
        fd = self.call('syscall', L(SYS_OPENAT2), L(CWD), self.path(), how, L(24), kind='openat2')
        if fd >= 0:
            self.call('close', fd)

    def step_list(self):
        for fd in self.opened(O_RDONLY | O_DIRECTORY, os.path.dirname(self.path()) or b'.'):
            while self.call('getdents64', fd, self.out(), L(8192)) > 0:
                pass

    def step_watch(self):
        if self.inotify is not None and self.pick(0, 0, 1):
            os.close(self.inotify)
            self.inotify = None
        if self.inotify is None:
            self.inotify = libc.inotify_init1(0)
        self.call('inotify_add_watch', self.inotify, self.node(), 0xfff)

    def step_chdir(self):
        self.is_relative = False
        if self.pick(0, 1):
            directory = self.pick(os.fsencode(self.top), self.node())
            self.is_relative = self.call('chdir', directory) == 0

    def step_exec(self):
        try:
            os.waitpid(os.posix_spawn(self.path(), ['racer'], {}), 0)
        except OSError:
            pass

    def step_acl(self):
        entries = ((1, 7, -1), (2, self.pick(5, 7), USERS[1]), (4, 7, -1), (16, 7, -1), (32, 7, -1))
        acl = struct.pack('I', 2) + b''.join(struct.pack('HHi', *e) for e in entries)
        name = b'system.posix_acl_' + self.pick(b'access', b'access', b'default')
        self.call(*self.pick(('setxattr', self.node(), name, acl, L(len(acl)), 0),
                             ('removexattr', self.node(), name)))

    def step_xattr(self):
        self.call(*self.pick(('setxattr', self.node(), b'user.x', self.pick(b'1', b'2'), L(1),
                              self.pick(0, 0, 1, 2)), ('removexattr', self.node(), b'user.x'),
                             ('getxattr', self.node(), b'user.x', self.out(), L(8192)),
                             ('listxattr', self.node(), self.out(), L(8192))))

    def step_stat(self):
        self.call(*self.pick(('stat', self.node(), self.out()), ('lstat', self.node(), self.out()),
                             ('access', self.node(), os.W_OK), ('statfs', self.node(), self.out()),
                             ('readlink', self.node(), self.out(), L(8192))))

    def step_unlink(self):
        self.call('unlink', self.path())

    def step_mkdir(self):
        self.call('mkdir', self.node(), 0o777)

    def step_rmdir(self):
        self.call('rmdir', self.node())

    def step_mknod(self):
        self.call('mknod', self.path(), stat.S_IFREG | 0o777, L(0))

    def step_link(self):
        self.call('link', self.path(), self.path())

    def step_symlink(self):
        self.call('symlink', os.fsencode(self.pick(*self.names)), self.path())

    def step_rename(self):
        self.call('rename', self.path(), self.path())

    def step_claim(self):
        self.call('renameat2', CWD, self.path(), CWD, self.path(), 1, kind='claim')

    def step_swap(self):
        self.call('renameat2', CWD, self.path(), CWD, self.path(), 2, kind='swap')

    def step_truncate(self):
        self.call('truncate', self.path(), L(self.pick(0, 1, 5000)))

    def step_chmod(self):
        self.call('chmod', self.node(), self.pick(0o777, 0o777, 0o1777, 0o700))

    def step_chown(self):
        self.call('lchown', self.node(), self.pick(*USERS), self.pick(*USERS))

    def step_utime(self):
        self.call('utimensat', CWD, self.node(), None, 0)


STEPS = sorted(name[5:] for name in vars(Caller) if name.startswith('step_'))


def calls_in(folder):
    with open(f'{folder}/calls', errors='replace') as log:
        for line in log:
            _, took, _, _, _, kind, error, _ = line.split(' ', 7)
            yield float(took), kind, error
