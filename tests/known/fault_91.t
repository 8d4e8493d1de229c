#!/usr/bin/env bash
# F14: after an EEXIST in a directory, the thread's next GETATTR of it waits for the replay.
# A call that waits there under an inode lock blocks the replay.
# shellcheck disable=SC2016 # another shell expands the quoted command
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr
patient_up 3
choose_hosts

after_exists() {
	python3 - "$@" <<-'PY'
	import os, sys
	top, call = sys.argv[1:]
	try:
	    if os.getenv('IN_CHILD') and os.spawnlp(os.P_WAIT, 'mkdir', 'mkdir', f'{top}/dir/sub'):
	        raise FileExistsError
	    os.mkdir(f'{top}/dir/sub')
	except FileExistsError:
	    eval(call)
	    print('done')
	PY
}

# try NAME CALL: prints where the call waits, and its result.  $top is the root of a bind mount.
top=$tmp/top
mkdir "$top"
try() {
	local pid where=nowhere
	mkdir -p "$there/config/$1"/{dir,other} && settle
	mount --bind "$here/config/$1" "$top" && stat "$top"/{dir,other} > /dev/null
	hold_replay
	mkdir "$there/config/$1/dir/sub" && is_pending
	start after_exists "$top" "$2"
	wait_for 5 is_parked_or_done
	if is_parked; then
		# The lookup of an uncached name needs its directory's lock.
		stat "$top"/{,dir/}uncached &> /dev/null &
		pid=$!
		wait_for 5 is_blocked_or_gone $pid
		if [ -e /proc/$pid/fd/0 ]; then where=locked; else where=unlocked; fi
	fi
	echo $where
	# Only a call that blocks the replay must time out.  On a slow machine, any would do so at once.
	[ $where != locked ] || fault "$me" parking_hold 0
	finish
	wait
	umount "$top"
}
is_blocked_or_gone() {
	[ ! -e "/proc/$1/fd/0" ] || grep -qsE 'rwsem|lookup_slow|walk_component' "/proc/$1/wchan"
}

is "$(try rename "os.rename(f'{top}/dir', f'{top}/other/dir')" | xargs)" 'unlocked done' \
    'F14: a rename of the directory waits without a lock'
is "$(try parent "os.setxattr(top, 'user.note', b'1')" | xargs)" 'nowhere done' \
    'setxattr of its parent does not wait'
is "$(try child "os.setxattr(f'{top}/dir/sub', 'user.note', b'1')" | xargs)" 'unlocked done' \
    'setxattr of the new name waits without a lock, and finds it'
known_fault 91 "$(try itself "os.setxattr(f'{top}/dir', 'user.note', b'1')" | xargs)" \
    'locked done' 'unlocked done' 'F14: so does setxattr of the directory'
known_fault 91 "$(IN_CHILD=1 try spawned "os.setxattr(f'{top}/dir', 'user.note', b'1')" |
    grep -v ^mkdir | xargs)" 'locked done' 'unlocked done' "F14: also after a child's EEXIST"
ok 'the workaround: the calls work when they are repeated' sh -c \
    'setfattr -n user.note -v 2 "$0" && stat "$0/sub" && mkdir "$0/uncached"' \
    "$here/config/itself/dir" > /dev/null
done_testing
