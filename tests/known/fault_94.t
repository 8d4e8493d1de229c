#!/usr/bin/env bash
# Root gives a file another group during a save, which is refused and then repeated.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
dir=$(host 1)/config/checked
mkdir "$dir" && gov attr "$dir" gov.check json > /dev/null

# save CODE: runs the code during the second attempt, and prints the content and the group.
save() {
	echo 1 > "$dir/f" && chown 0:4701 "$dir/f" && chmod 640 "$dir/f"
	python3 - "$dir/f" "$1" <<-'PY'
	import os, sys
	path, code = sys.argv[1:]
	fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
	os.fchown(fd, -1, 4709)
	os.write(fd, b'-')
	try:
	    os.fsync(fd)
	except OSError:
	    os.ftruncate(fd, 0)
	    exec(code)
	    os.pwrite(fd, b'2', 0)
	    os.close(fd)
	PY
	gov sync "$dir" > /dev/null
	echo "$(< "$dir/f") $(stat -c %g "$dir/f")"
}
known_fault 94 "$(save pass)" '2 4701' '2 4709' 'the new content has the new group'
is "$(save 'os.fchown(fd, -1, 4709)')" '2 4709' 'the workaround: repeat the chown too'
done_testing
