"""What python programs in the tests know of mounts, as lib.sh does for shells."""
import contextlib, errno, os, select, subprocess, time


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


def debug(state, *args):
    return subprocess.run(["gov", "debug", "--state", state, *map(str, args)], check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def is_waiting_on(state):
    return "\ngovfs_parked 0\n" not in debug(state, "metrics")


@contextlib.contextmanager
def lagging(state, until=is_waiting_on, paced=False):
    """Holds the replay of the host with that state directory, like lag and racing in lib.sh.

    The hold ends with the block, or once until(state) is true: by default, when a call waits
    for the replay.  If paced, the changes then arrive as far apart as they were made.
    """
    debug(state, "fault", "parking_hold", 1)
    debug(state, "fault", "replay_hold", 1)
    began = time.monotonic()
    ended, running = os.pipe()
    watcher = os.fork()  # not a thread, because the block may change its user
    if watcher == 0:
        try:
            os.dup2(ended, 0)
            os.closerange(3, os.sysconf("SC_OPEN_MAX"))  # or it would keep the caller's files open
            while not select.select([0], [], [], 0.002)[0] and not until(state):
                pass
            if paced:
                debug(state, "fault", "replay_delay_ms", int((time.monotonic() - began) * 1000))
            debug(state, "fault", "replay_hold", 0)
            os._exit(0)
        finally:
            os._exit(1)
    os.close(ended)
    try:
        yield
    finally:
        os.close(running)
        status = os.waitpid(watcher, 0)[1]
        if paced:
            debug(state, "fault", "replay_delay_ms", 0)
        debug(state, "fault", "parking_hold", 0)
    assert status == 0, "the replay was not released"
