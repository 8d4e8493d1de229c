#!/usr/bin/env bash
# F14: open(2) with O_CREAT, while other hosts create and delete the file.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3

# repeat HOST CALL SECONDS: until an open has failed, and has written its error to $tmp/error
repeat() {
	python3 - "$(host "$1")/locks/job" "$2" "$3" "$tmp/error" <<-'PY'
	import contextlib, errno, os, sys, time
	path, call, seconds, error = sys.argv[1:]
	end = time.monotonic() + int(seconds)
	while not os.path.getsize(error) and time.monotonic() < end:
	    if call == 'unlink':
	        with contextlib.suppress(FileNotFoundError):
	            os.unlink(path)
	        continue
	    try:
	        for _ in range(int(os.getenv('REPEATS', 0))):
	            with contextlib.suppress(FileNotFoundError):
	                os.close(os.open(path, os.O_CREAT | getattr(os, call)))
	                break
	        else:
	            os.close(os.open(path, os.O_CREAT | getattr(os, call)))
	    except OSError as e:
	        with open(error, 'a') as f:
	            print(errno.errorcode[e.errno], file=f)
	PY
}

# errors SECONDS ACCESS_MODE...: on each host, one process for each mode, and one that deletes
errors() {
	local i call
	: > "$tmp/error"
	for i in 1 2 3; do
		for call in "${@:2}" unlink; do repeat $i "$call" "$1" & done
	done
	wait
	sort -u "$tmp/error"
}

is "$(errors 30 O_RDWR O_RDWR)" '' 'every open of the empty file for writing succeeds'
is "$(matching -h 'replay: .* took' "$DIR"/*/log)" '' 'no open has blocked the replay'
is "$(REPEATS=10 errors 30 O_RDWR O_RDONLY)" '' 'the workaround: repeat the call'

# open_while_replaced TIMES: host 2 deletes and creates the file between a lookup on host 1 and its
# open.  A permission event of fanotify(7) stops the call there, in each of the kernel's attempts.
# Prints "late" if the open succeeds, but the file may no longer have counted as new (F12).
open_while_replaced() {
	python3 - "$(host 1)/locks/staged" "$(host 2)/locks/staged" "$1" <<-'PY'
	import contextlib, ctypes, errno, os, select, struct, sys, time
	from concurrent.futures import ThreadPoolExecutor
	here, there, times = sys.argv[1:]
	FAN_CLASS_CONTENT, FAN_MARK_ADD, FAN_OPEN_PERM, FAN_ALLOW, AT_FDCWD = 4, 1, 0x10000, 1, -100
	PENDING_S = 1  # LIMIT_PENDING_MS
	libc = ctypes.CDLL(None)
	events = libc.fanotify_init(FAN_CLASS_CONTENT, os.O_WRONLY)  # a reader would wait (F12)
	if events < 0:
	    sys.exit(print('unsupported'))
	def replace(stops_open):
	    with contextlib.suppress(FileNotFoundError):
	        os.unlink(there)
	    # A file counts as new while its creator may still write the first content.
	    os.open(there, os.O_CREAT | (os.O_RDWR if stops_open else os.O_RDONLY))
	    os.getxattr(os.path.dirname(here), 'gov.sync')
	    if stops_open:
	        assert libc.fanotify_mark(events, FAN_MARK_ADD, ctypes.c_uint64(FAN_OPEN_PERM),
	                                  AT_FDCWD, os.fsencode(here)) == 0
	began = time.monotonic()
	replace(True)
	with ThreadPoolExecutor(1) as pool, open(events, 'r+b', buffering=0) as group:
	    call = pool.submit(os.open, here, os.O_CREAT | os.O_RDONLY)
	    for left in reversed(range(int(times))):
	        assert select.select([group], [], [], 100)[0], 'the open has not been stopped'
	        fd, = struct.unpack_from('i', group.read(4096), 16)
	        replace(left > 0)
	        os.close(fd)
	        group.write(struct.pack('iI', fd, FAN_ALLOW))
	if call.exception():
	    print(errno.errorcode[call.exception().errno])
	else:
	    print('ok' if time.monotonic() - began < PENDING_S else 'late')
	PY
}

# in_time TIMES: repeats the staging only if the machine was too slow for it
in_time() {
	local result
	for _ in {1..50}; do
		result=$(open_while_replaced "$1")
		[ "$result" = late ] || break
	done
	echo "$result"
}

once=$(in_time 1)
if [ "$once" = unsupported ]; then
	skip 'needs permission events of fanotify'
else
	is "$once" ok 'an open for reading survives one deletion'
	known_fault 85 "$(in_time 2)" ENOENT ok 'and a second one'
fi
done_testing
