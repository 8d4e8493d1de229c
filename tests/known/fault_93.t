#!/usr/bin/env bash
# F1: a program goes on writing after a validator has refused its truncated file.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
dir=$(host 1)/config/checked
mkdir "$dir" && gov attr "$dir" gov.check json > /dev/null

# after_refusal FLAG CODE: the file has 11111.  Prints its content after a refused save and the code.
after_refusal() {
	printf 11111 | gov put "$dir/f"
	python3 - "$dir/f" "$@" <<-'PY'
	import os, sys
	path, flag, code = sys.argv[1:]
	fd = os.open(path, os.O_WRONLY | os.O_TRUNC | getattr(os, flag))
	os.write(fd, b'-')
	try:
	    os.fsync(fd)
	except OSError:
	    exec(code)
	    os.close(fd)
	    print(open(path).read())
	PY
}
known_fault 93 "$(after_refusal O_APPEND 'os.write(fd, b"22")')" 1111122 -22 \
    'F1: an append continues the new content'
known_fault 93 "$(after_refusal O_WRONLY 'os.pwrite(fd, b"22", 0)')" 22111 22 \
    'F1: a write at another offset changes the new content'
for flag in O_APPEND O_WRONLY; do
	is "$(after_refusal $flag 'os.ftruncate(fd, 0); os.pwrite(fd, b"22", 0)')" 22 \
	    "the workaround with $flag: truncate again"
done
done_testing
