"""quickstart_long.py DIR: succeeds if the kernel opens a FUSE directory by its handle here.

It mounts an empty file system of its own on DIR, so the answer does not depend on govfs.
"""
import ctypes
import errno
import os
import struct
import sys
import threading

INIT, GETATTR, OPENDIR, AT_EMPTY_PATH = 26, 3, 27, 0x1000
REPLIES = {
    INIT: struct.pack('IIIIHHI', 7, 31, 0, 0, 1, 1, 4096) + bytes(40),
    GETATTR: struct.pack('QII6Q10I', 100, 0, 0, 1, *[0] * 8, 0o40755, 2, *[0] * 5),
    OPENDIR: bytes(16),
}


def serve(device):
    while True:
        _, opcode, unique = struct.unpack_from('IIQ', os.read(device, 1 << 21))
        body, error = REPLIES.get(opcode, b''), 0 if opcode in REPLIES else -errno.ENOSYS
        os.write(device, struct.pack('IiQ', 16 + len(body), error, unique) + body)


libc = ctypes.CDLL(None)
device = os.open('/dev/fuse', os.O_RDWR)
options = f'fd={device},rootmode=40000,user_id=0,group_id=0'
assert libc.mount(b'empty', os.fsencode(sys.argv[1]), b'fuse', 0, options.encode()) == 0
threading.Thread(target=serve, args=[device], daemon=True).start()
root = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECTORY)
handle, mount_id = ctypes.create_string_buffer(struct.pack('I', 128), 136), ctypes.c_int()
assert libc.name_to_handle_at(root, b'', handle, ctypes.byref(mount_id), AT_EMPTY_PATH) == 0
os._exit(libc.open_by_handle_at(root, handle, os.O_PATH | os.O_DIRECTORY) < 0)
