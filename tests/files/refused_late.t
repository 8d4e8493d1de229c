#!/usr/bin/env bash
# Errors that close(2) reports although the open has succeeded (govfs-caveats(7)).
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2
A=$(host 1)/config B=$(host 2)/config

install -m 666 /dev/stdin "$A/f" <<< old
is "$(python3 - "$A/f" <<'PY'
import errno, os, sys
os.seteuid(4242)
fd = os.open(sys.argv[1], os.O_WRONLY)
os.write(fd, b'new')
os.seteuid(0)
os.chmod(sys.argv[1], 0o644)
try:
    os.close(fd)
except OSError as e:
    print(errno.errorcode[e.errno])
PY
) $(< "$A/f")" ' new' 'a revoked write permission is none of them: the open has decided'

mkdir "$A/d"
sync_host "$(host 2)"
is "$(python3 - "$A" "$B" <<'PY'
import errno, os, sys
here, there = sys.argv[1:]
def attempt(call, *arguments):
    try:
        call(*arguments)
    except OSError as e:
        return errno.errorcode[e.errno]
new, read = os.open(f'{here}/d/f', os.O_WRONLY | os.O_CREAT), os.open(f'{here}/f', os.O_RDWR)
os.write(new, os.read(read, 9))
os.write(read, b'more')
os.rmdir(f'{there}/d')
with open(f'{there}/f', 'w') as f:
    f.write('other')
print(attempt(os.close, new), attempt(os.rename, f'{here}/f', f'{here}/g'))
PY
)" 'ENOENT ESTALE' 'a close reports a removed directory, and a rename a conflict (F4)'

mkdir "$A/own" && gov attr "$A/own" gov.lifetime session > /dev/null
echo old > "$A/own/f"
sync_host "$(host 2)"
error=$(python3 - "$B/own/f" <<'PY'
import ctypes, errno, mmap, os, sys
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = ctypes.c_long
writer, other = os.open(sys.argv[1], os.O_RDWR), os.open(sys.argv[1], os.O_RDWR)
page = libc.mmap(None, 1, mmap.PROT_WRITE, mmap.MAP_SHARED, writer, 0)
if page != -1:
    ctypes.memset(page, ord('x'), 1)
    libc.munmap(ctypes.c_long(page), 1)
print(errno.errorcode[ctypes.get_errno()] if page == -1 or libc.close(other) else 'closed')
PY
)
if [ "$error" = ENODEV ]; then
	skip 'this kernel has no shared mappings for direct I/O'
else
	is "$error $(< "$A/own/f")" 'EIO old' 'a refused write to a shared mapping fails another close'
	like "$(gov why "$B/own/f")" '*belongs to another host*' 'gov why has the cause'
fi
done_testing
