"""replaced_file.py WRITTEN WATCHED: saves a file by rename three times, and follows it by a watch.

The two paths name the same file.  Like most watchers, this one watches the path again only after
IN_DELETE_SELF.  It prints the versions that it has read.
"""
import ctypes
import os
import select
import struct
import sys

IN_DELETE_SELF = 0x400
PATIENCE_S = 20
libc = ctypes.CDLL(None, use_errno=True)


def save(path: str, text: str) -> None:
    with open(path + '.new', 'w') as f:
        f.write(text)
    os.rename(path + '.new', path)


def watch_ends(fd: int) -> bool:
    while select.select([fd], [], [], PATIENCE_S)[0]:
        if any(mask & IN_DELETE_SELF for _, mask in struct.iter_unpack('iI8x', os.read(fd, 4096))):
            return True
    return False


def main(written: str, watched: str) -> None:
    fd = libc.inotify_init()
    for version in '123':
        assert libc.inotify_add_watch(fd, watched.encode(), IN_DELETE_SELF) > 0
        save(written, version)
        if not watch_ends(fd):
            return
        with open(watched) as f:
            print(f.read(), end='')


if __name__ == '__main__':
    main(*sys.argv[1:])
