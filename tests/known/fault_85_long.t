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
known_fault 85 "$(errors 120 O_RDWR O_RDONLY)" ENOENT '' 'every open for reading succeeds'
is "$(REPEATS=10 errors 30 O_RDWR O_RDONLY)" '' 'the workaround: repeat the call'
done_testing
