#!/usr/bin/env bash
# Calls on an open lock file work after another host has deleted it, as on a disk.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3

is "$(python3 - "$(host 1)/locks" "$(host 2)/locks" <<'PY'
import fcntl, os, sys
from mounts import sync
mine, theirs = (path + '/raced' for path in sys.argv[1:])
fd = os.open(mine, os.O_WRONLY | os.O_CREAT)  # both hosts create the file
os.close(os.open(theirs, os.O_RDWR | os.O_CREAT))
fcntl.flock(fd, fcntl.LOCK_EX)
os.unlink(theirs)
sync(sys.argv[1])
os.fchmod(fd, 0o600)
os.utime(fd, (1, 2))
os.fchown(fd, 7, 8)
os.ftruncate(fd, 0)
os.write(fd, b'x')
os.fsync(fd)
st = os.fstat(fd)
fcntl.flock(fd, fcntl.LOCK_UN)
os.close(fd)
print(oct(st.st_mode), st.st_mtime, st.st_uid, st.st_nlink)
PY
)" '0o100600 2.0 7 0' "a file that two hosts created at once"

# As Python's filelock does it.
cat > "$tmp/contend.py" <<'PY'
import fcntl, os, sys, time, traceback
path, end = sys.argv[1], time.monotonic() + float(os.environ['HABIT_SECONDS'])
while time.monotonic() < end:
    try:
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        os.fchmod(fd, 0o640)
        os.utime(fd)
        fcntl.flock(fd, fcntl.LOCK_EX)
        os.fchmod(fd, 0o644)
        os.fstat(fd)
        try:
            os.unlink(path)
        except FileNotFoundError:
            pass
        fcntl.flock(fd, fcntl.LOCK_UN)
        os.close(fd)
    except OSError:
        sys.exit(traceback.format_exc())
PY
pids=()
for i in 1 1 2 2 3 3; do
	python3 "$tmp/contend.py" "$(host "$i")/locks/contended" &
	pids+=($!)
done
failed=0
for pid in "${pids[@]}"; do wait "$pid" || failed=$((failed + 1)); done
is $failed 0 "the habit of creating, locking and deleting one file on three hosts"
done_testing
