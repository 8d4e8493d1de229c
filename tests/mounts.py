"""What python programs in the tests know of mounts, as lib.sh does for shells."""
import errno, os


def sync(*mounts):
    """What was committed anywhere before, these show from now on; without any,
    those of $A, $B and $C.  Where the replay is stuck for 2 s, it is an EIO, and
    asked again."""
    for mount in mounts or [os.environ[x] for x in "ABC" if x in os.environ]:
        for left in range(25, -1, -1):
            try:
                os.getxattr(mount, "gov.sync")
                break
            except OSError as e:
                if e.errno != errno.EIO or left == 0:
                    raise


def synced_path(mount, path):
    """After a change over HTTP, the kernel may have stale names until a barrier (O3)."""
    sync(mount)
    return f"{mount}/{path}"
