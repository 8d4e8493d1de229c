#!/usr/bin/env bash
# govfsd works despite the faults of libfuse 3.18, and refuses a libfuse whose replies it cannot see.
# A preloaded library gives the installed libfuse those faults.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need cc
make_tmp
cc -D_GNU_SOURCE -shared -fPIC -o "$tmp/faults.so" -x c - -ldl <<'END' || bail_out 'cc failed'
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
struct fuse_buf { size_t size; int flags; uint32_t *header; };
int fuse_session_custom_io(void) { return -ENOTSUP; } /* 3.18.3 */
void fuse_session_process_buf(void *session, const struct fuse_buf *buf)
{
	void (*next)(void *, const struct fuse_buf *) = dlsym(RTLD_NEXT, __func__);

	if (buf->header[1] != 52 /* STATX, up to 3.18.2 */ && getenv("NO_WRITEV") == NULL)
		next(session, buf);
}
END
install /dev/stdin "$tmp/govfsd" <<END
#!/bin/sh
LD_PRELOAD=$tmp/faults.so FUSE_URING_ENABLE=1 exec $GOVFSD "\$@"
END

GOVFSD=$tmp/govfsd cluster_up 1
file=$(host 1)/config/file
ok 'govfsd mounts without custom I/O' cp "$0" "$file"
# The birth time makes Linux 6.6 and later send STATX.  Only the daemon's end frees a lost request.
stat -c '%w %s' "$file" > "$tmp/stat" &
ok 'statx is answered' wait_for 5 grep -q " $(stat -c %s "$0")$" "$tmp/stat"
ok 'a reload works' cluster restart 1
ok '... and keeps the file' cmp "$0" "$file"
cluster down

like "$(NO_WRITEV=1 timeout 120 "$tmp/govfsd" -c "$(cluster conf 1)" 2>&1; echo "exit $?")" \
    '*libfuse * does not reply through writev*exit 1' 'govfsd refuses a libfuse that it misreads'
nok '... and leaves no mount' grep -q " $(host 1) " /proc/mounts
done_testing
