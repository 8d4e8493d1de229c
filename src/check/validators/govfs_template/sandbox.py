"""Confines this process to its memory and its open descriptors.

Jinja's own sandbox has had holes, so the kernel enforces the boundary.
"""

import ctypes
import errno
import resource

from . import Failure

MEMORY_BYTES = 512 << 20
CPU_SECONDS = 10
SYSTEM_CALLS = """read write brk mmap mmap2 mremap munmap futex getrandom clock_gettime
    rt_sigreturn sigreturn exit_group""".split()
SCMP_ACT_ALLOW, SCMP_ACT_ERRNO = 0x7FFF0000, 0x50000


def lower_limit(kind: int, soft: int, hard: int) -> None:
    old_soft, old_hard = (hard if old == resource.RLIM_INFINITY else old
                          for old in resource.getrlimit(kind))
    resource.setrlimit(kind, (min(soft, old_soft), min(hard, old_hard)))


def install_filter() -> None:
    try:
        library = ctypes.CDLL("libseccomp.so.2")
    except OSError:
        raise Failure("templates need a system call filter; install the package libseccomp2 "
                      "(libseccomp on RHEL)") from None
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(SCMP_ACT_ERRNO | errno.EPERM))
    for name in SYSTEM_CALLS:
        # If this fails, the call stays forbidden.  No architecture has all of these calls.
        number = library.seccomp_syscall_resolve_name(name.encode())
        library.seccomp_rule_add_array(rules, SCMP_ACT_ALLOW, number, 0, None)
    if library.seccomp_load(rules) != 0:
        raise Failure("templates need a system call filter, but this kernel or container does not "
                      "allow seccomp")


def confine() -> None:
    """Afterwards, no module can be imported."""
    lower_limit(resource.RLIMIT_CORE, 0, 0)
    lower_limit(resource.RLIMIT_AS, MEMORY_BYTES, MEMORY_BYTES)
    # SIGXCPU comes first, so that the error can name a line.
    lower_limit(resource.RLIMIT_CPU, CPU_SECONDS, CPU_SECONDS + 1)
    install_filter()
