#!/usr/bin/env bash
# F10: the loser of a create race cannot read a private file through the shared page cache.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2

mkdir -m 777 "$(host 1)/config/d" && sync_host "$(host 2)"
got=$(python3 - {"$(host 1)","$(host 2)"}/config/d/key <<'PY'
import contextlib, fcntl, mounts, os, sys
from compare.processes import attempt
there, here = sys.argv[1:]

def send(fd):
    out, into = os.pipe()
    return os.read(out, os.sendfile(into, fd, 0, os.fstat(fd).st_size)).decode()

os.seteuid(60001)
writer, reader = os.open(here, os.O_RDWR | os.O_CREAT | os.O_TRUNC), os.open(here, 0)
os.seteuid(0)
roots = os.open(here, os.O_RDONLY)
with open(os.open(there, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), 'w') as file:
    file.write('secret')
with contextlib.suppress(OSError):
    fcntl.flock(writer, fcntl.LOCK_SH)
mounts.sync(os.path.dirname(here))
print(os.pread(roots, 9, 0).decode(), end=' ')
attempt(send, roots)
os.seteuid(60001)
print('leaked' if attempt(send, reader) == 'secret' else 'private')
PY
)
is "$got" 'secret private' "F10: root reads its file, and the loser's sendfile does not"
done_testing
