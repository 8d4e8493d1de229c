"""author.py FILE DIR: a program whose memory is not to be waited for.

While it writes, other threads fetch pages of files of the same mount, and each
takes the lock that guards the memory of the process.  Then its environment is
itself a file of the mount, of which the kernel tells others nothing.  Each
change is made by a new thread, which the daemon has to look at.
"""
import ctypes
import mmap
import os
import sys
import threading

libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = ctypes.c_void_p
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int,
                      ctypes.c_int, ctypes.c_int, ctypes.c_long]
libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
libc.memchr.argtypes = [ctypes.c_void_p, ctypes.c_int, ctypes.c_size_t]
PAGE = mmap.PAGESIZE
PAGES = 64 * PAGE


def map_file(path, length, at=None):
    """Its begin, at that address if one is given."""
    fd = os.open(path, os.O_RDONLY)
    fixed = 0x10 if at else 0  # MAP_FIXED
    address = libc.mmap(at, length, mmap.PROT_READ | mmap.PROT_WRITE,
                        mmap.MAP_PRIVATE | fixed, fd, 0)
    os.close(fd)
    if address in (None, ctypes.c_void_p(-1).value):
        sys.exit("mmap: " + os.strerror(ctypes.get_errno()))
    return address


def write(path, text):
    with open(path, "w", encoding="ascii") as file:
        file.write(text)


def write_in_thread(path, text):
    thread = threading.Thread(target=write, args=(path, text))
    thread.start()
    thread.join()


def fetch_pages(path, stop):
    while not stop.is_set():
        address = map_file(path, PAGES)
        libc.memchr(address, 0, PAGES)  # there is none: it reads all
        libc.munmap(address, PAGES)


def write_beside_faults(file, big):
    stop = threading.Event()
    readers = [threading.Thread(target=fetch_pages, args=(big, stop))
               for _ in range(3)]
    for reader in readers:
        reader.start()
    for i in range(50):
        write_in_thread(file, str(i))
    stop.set()
    for reader in readers:
        reader.join()


def write_as_mapped(file, big):
    """A PADDING of several pages is there, so that one is nothing else."""
    with open("/proc/self/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    start, end = int(fields[47]), int(fields[48])  # proc(5): 50 and 51
    page = (start + PAGE - 1) & -PAGE
    if page + PAGE > end:
        sys.exit("the environment has no page of its own")
    write(big, "\0GOV_MESSAGE=mapped\0" + "x" * PAGE)
    map_file(big, PAGE, page)
    write_in_thread(file, "mapped")
    os._exit(0)  # what else was in that page is gone


def main():
    file, directory = sys.argv[1:]
    big = directory + "/big"
    write(big, "x" * PAGES)
    write_beside_faults(file, big)
    write_as_mapped(file + ".mapped", big)


main()
