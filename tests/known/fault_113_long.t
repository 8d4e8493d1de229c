#!/usr/bin/env bash
# The kernel repeats a path lookup only once, so a name that changes twice can fail the call.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3

# exchange HOST OWN_NAME SECONDS ATTEMPTS: until a call has failed, and has written to $tmp/error
exchange() {
	python3 - "$(host "$1")/config" "${@:2}" "$tmp/error" <<-'PY'
	import ctypes, errno, os, sys, time
	top, own, seconds, attempts, error = sys.argv[1:]
	libc, end = ctypes.CDLL(None, use_errno=True), time.monotonic() + int(seconds)
	AT_FDCWD, RENAME_EXCHANGE = -100, 2
	os.chdir(top)
	while not os.path.getsize(error) and time.monotonic() < end:
	    if all(libc.renameat2(AT_FDCWD, own.encode(), AT_FDCWD, b'shared', RENAME_EXCHANGE)
	           for _ in range(int(attempts))):
	        with open(error, 'a') as f:
	            print(errno.errorcode[ctypes.get_errno()], file=f)
	    time.sleep(0.01)
	PY
}
errors() { # SECONDS ATTEMPTS
	local i
	: > "$tmp/error"
	for i in 1 2 3; do exchange $i "own$i" "$@" & done
	wait
	sort -u "$tmp/error"
}

for name in shared own{1,2,3}; do echo "$name" > "$(host 1)/config/$name"; done
known_fault 113 "$(errors 120 1)" ENOTEMPTY '' 'every exchange of two files succeeds'
is "$(errors 10 100)" '' 'the workaround: repeat the call'
sync_host "$(host 1)"
is "$(sort "$(host 1)"/config/{shared,own?} | xargs)" 'own1 own2 own3 shared' 'no file is lost'
done_testing
