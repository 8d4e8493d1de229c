#!/usr/bin/env bash
# F1, F2: an open(O_TRUNC) that fails after govfsd's reply leaves the file as it was, and one that
# succeeds empties the file, however it is closed.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3
patient_up 2

act() { python3 "$GOV_SRC/tests/files/failed_open.py" "$1" "$F"; }
# The stat gives the kernel the file's size.
fresh() {
	name=config/f$tap_n
	export F=$DIR/1/gov/$name
	{ echo old > "$F" && stat "$F" > /dev/null; } || bail_out "cannot create $F"
}
# A RELEASE is asynchronous, but precedes the requests of a later write on the same host.
committed() { echo > "$(host 1)/config/later" && sync_host "$(host 2)" && cat "$(host 2)/$name"; }
is_committed() { content=$(committed) && [ "$content" = "$1" ]; }
stays_intact() { # CAUSE
	is "$(committed)" old "F2: $1 commits nothing"
	is "$(act sendfile)" old "F1: after $1, sendfile reads the committed content"
}

fresh
act landlock
case $? in
0) stays_intact 'an open that Landlock refuses' ;;
77) skip 'Landlock cannot refuse a truncation' ;;
*) result 1 'Landlock refuses the open' ;;
esac

fresh
{ sh -c 'exec 3> "$F"; kill -KILL $$'; } 2> /dev/null
stays_intact 'a writer that is killed after its open'

# A chmod that cannot commit holds the inode's lock, for which the open then waits in do_truncate().
# Before Linux 6.16, the signal takes effect only after the open.
waits_in() { grep -qE "$2" "/proc/$1/stack" "/proc/$1/wchan"; }
fresh
fault 1 wal_sync_hold 1
chmod 640 "$F" &
blocker=$!
wait_for 5 waits_in $blocker 'request_wait_answer|fuse_.*request'
sh -c 'echo new > "$F"' &
writer=$!
ok 'a writer waits inside its open' wait_for 5 waits_in $writer 'do_truncate|rwsem_down'
{ kill -KILL $writer && fault 1 wal_sync_hold 0; wait $writer $blocker; } 2> /dev/null
stays_intact 'a writer that is killed inside its open'

empties() { # COMMAND
	fresh
	bash -c "$1"
	ok "F2: the file is empty after: ${1//$'\n'/; }" wait_for 5 is_committed ''
}
in_python() { empties "python3 -c 'import os, socket, sys; f = sys.argv[1]; $1' \"\$F\""; }
empties ': > "$F"'
empties 'exec 3> "$F"'
empties 'exec 3> "$F"; cat /dev/null & exec 3>&-; wait'
empties 'exec true > "$F"'
empties 'cp /dev/null "$F"'
empties 'truncate -s 0 "$F"'
in_python 'os.truncate(f, 0)'
in_python 'os.open(f, os.O_RDONLY | os.O_TRUNC)'
in_python 'os.fsync(os.open(f, os.O_RDWR | os.O_TRUNC))'
in_python 'os.open(f, os.O_WRONLY | os.O_TRUNC); os.execlp("true", "true")'
in_python 'fd = os.open(f, os.O_WRONLY | os.O_TRUNC); a, b = socket.socketpair()
socket.send_fds(a, [b"x"], [fd]); os.close(fd)'

fresh
exec 3> "$F"
cluster restart 1 3>&-
exec 3>&-
ok 'F2: a truncation is committed after a reload' wait_for 5 is_committed ''

fresh
act direct-descriptor
case $? in
0)
	is "$(committed)" old 'the limit (docs/limits.md): a direct descriptor does not truncate'
	act direct-write
	ok 'but it saves what it writes' wait_for 5 is_committed new ;;
77) skip 'io_uring has no direct descriptors' ;;
*) result 1 'io_uring opens a direct descriptor' ;;
esac
done_testing
