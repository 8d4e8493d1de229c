"""failed_open.py ACTION FILE: ways to open a file with O_TRUNC, and to read it without a stat.

Exit status 77: this kernel lacks the action.
"""
import ctypes
import mmap
import os
import socket
import struct
import sys
from collections.abc import Callable

UNSUPPORTED = 77
libc = ctypes.CDLL(None, use_errno=True)


def landlock(path: str) -> int:
    """Landlock refuses the truncation after govfsd has answered the open."""
    create_ruleset, restrict_self, access_truncate, no_new_privs = 444, 446, 1 << 14, 38
    ruleset = libc.syscall(create_ruleset, struct.pack('Q', access_truncate), ctypes.c_size_t(8), 0)
    if ruleset < 0:
        return UNSUPPORTED
    assert libc.prctl(no_new_privs, 1, 0, 0, 0) == 0
    assert libc.syscall(restrict_self, ruleset, 0) == 0
    try:
        os.open(path, os.O_WRONLY | os.O_TRUNC)
    except PermissionError:
        return 0
    return 1


def direct_descriptor(path: str, data: bytes = b'') -> int:
    """Opens, writes and closes a direct descriptor of io_uring, whose close sends no FLUSH."""
    setup, enter, register, register_files = 425, 426, 427, 2
    op_openat, op_close, op_write, fixed_file, at_fdcwd = 18, 19, 23, 1, -100
    params = ctypes.create_string_buffer(120)
    ring = libc.syscall(setup, 4, params)
    if ring < 0 or libc.syscall(register, ring, register_files, struct.pack('i', -1), 1) < 0:
        return UNSUPPORTED
    if not struct.unpack_from('I', params, 20)[0] & 1 << 11:  # IORING_FEAT_CQE_SKIP, of Linux 5.17
        return UNSUPPORTED
    tail, array, cqes = (struct.unpack_from('I', params, at)[0] for at in (44, 64, 100))
    queues, entries = mmap.mmap(ring, array + 16), mmap.mmap(ring, 256, offset=0x10000000)
    name, content = ctypes.create_string_buffer(path.encode()), ctypes.create_string_buffer(data)
    # Each has opcode, flags, fd, address, length, open flags, and slot plus one.
    calls = [(op_openat, 0, at_fdcwd, ctypes.addressof(name), 0, os.O_WRONLY | os.O_TRUNC, 1),
             (op_write, fixed_file, 0, ctypes.addressof(content), len(data), 0, 0),
             (op_close, 0, 0, 0, 0, 0, 1)]
    for i, call in enumerate(calls if data else calls[::2]):
        struct.pack_into('BBxxi8xQII12xI', entries, 64 * i, *call)
        struct.pack_into('I', queues, array + 4 * i, i)
        struct.pack_into('I', queues, tail, i + 1)
        # Earlier completions stay in the queue, and count towards the number to wait for.
        assert libc.syscall(enter, ring, 1, i + 1, 1, None, ctypes.c_size_t(0)) == 1
        assert struct.unpack_from('i', queues, cqes + 16 * i + 8)[0] == call[4]
    return 0


def direct_write(path: str) -> int:
    return direct_descriptor(path, b'new\n')


def sendfile(path: str) -> int:
    """Prints the file as far as the kernel's cached size goes."""
    sender, receiver = socket.socketpair()
    os.sendfile(sender.fileno(), os.open(path, os.O_RDONLY), 0, 99)
    sender.close()
    sys.stdout.buffer.write(receiver.recv(99))
    return 0


ACTIONS: dict[str, Callable[[str], int]] = {
    'landlock': landlock, 'direct-descriptor': direct_descriptor,
    'direct-write': direct_write, 'sendfile': sendfile}

if __name__ == '__main__':
    sys.exit(ACTIONS[sys.argv[1]](sys.argv[2]))
