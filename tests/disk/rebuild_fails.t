#!/usr/bin/env bash
# govfsd rebuilds a corrupt local database once, and stops if that does not help.  It calls neither
# a database of another format nor a library of another version corrupt.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need cc
make_tmp

# While the file $BAD_DISK exists, the audit cannot read the database; LMDB maps it instead.
cc -D_GNU_SOURCE -shared -fPIC -o "$tmp/bad_disk.so" -x c - <<'END' || bail_out 'cc failed'
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t pread(int fd, void *to, size_t len, off_t at)
{
	char link[32], path[4096] = "";

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (at >= 8192 && readlink(link, path, sizeof(path) - 1) > 0 &&
	    strstr(path, "/store/data.mdb") != NULL && access(getenv("BAD_DISK"), F_OK) == 0)
		return errno = EIO, -1;
	return syscall(SYS_pread64, fd, to, len, at);
}
ssize_t pread64(int, void *, size_t, off_t) __attribute__((alias("pread")));
END
cc -shared -fPIC -o "$tmp/lmdb7.so" -x c - <<'END' || bail_out 'cc failed'
char *mdb_version(int *major, int *minor, int *patch)
{
	*major = 7, *minor = *patch = 0;
	return "";
}
END

cluster_up 1
file=$(host 1)/config/file
echo kept > "$file"
gov checkpoint --state "$(state 1)" > /dev/null
cluster down
# run_govfsd LIBRARY: in the foreground, for its exit status.
run_govfsd() {
	timeout 120 env LD_PRELOAD="$tmp/$1.so" BAD_DISK="$tmp/bad" \
	    "$GOVFSD" --config "$(cluster conf 1)" > "$tmp/log" 2>&1
}

touch "$tmp/bad"
run_govfsd bad_disk
is $? 4 'a database that is corrupt after its rebuild stops govfsd'
is "$(grep -c 'rebuilding it' "$tmp/log")" 1 '... after one rebuild'
like "$(tail -n 1 "$tmp/log")" '*corrupt right after its rebuild; check*' '... and the log says so'
nok '... and leaves no dead mount' grep -q " $(host 1) " /proc/mounts
ok '... and systemd does not start it again' \
    grep -qx RestartPreventExitStatus=4 "$GOV_SRC/examples/systemd/govfs.service.in"
cc -shared -o "$tmp/installed.so" -x c /dev/null || bail_out 'cc failed'
LD_PRELOAD=$tmp/installed.so cluster start 1
ok 'with a working disk, the data is back' wait_for 20 grep -qsx kept "$file"

cp --remove-destination "$tmp/lmdb7.so" "$tmp/installed.so"
kill -HUP "$(cluster pid 1)"
ok 'a reload is refused after the installation of another LMDB' \
    wait_for 20 grep -q 'keeps running unchanged' "$DIR/1/log"
ok '... with the cause' grep -q 'LMDB 7.0.0 is installed' "$DIR/1/log"
ok '... and the running govfsd keeps the mount' cp "$file" "$file.copy"
cluster down

run_govfsd lmdb7
is $? 1 'govfsd refuses another LMDB than it was built for'
ok '... and names both' grep -q 'LMDB 7.0.0 is installed, but govfs was built for' "$tmp/log"

echo 'format 4+lmdb7 clean' > "$(state 1)/store/stamp"
: > "$DIR/1/log"
cluster start 1
ok 'a database of another LMDB is rebuilt' wait_for 20 grep -qsx kept "$file"
ok '... with the true cause' grep -q 'another version of LMDB' "$DIR/1/log"
nok '... and no alarming one' grep -E 'corrupt|inconsistent' "$DIR/1/log"
done_testing
