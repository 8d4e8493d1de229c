#!/usr/bin/env bash
# F14: an O_RDWR open, while all hosts create, fill and delete the file.  The open can meet a
# deleted file whose content is no longer kept.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3

# repeat HOST CALL: prints each errno of the O_RDWR open, and "opened" if it ever succeeds
repeat() {
	python3 - "$(host "$1")/config/f" "$2" <<-'PY'
	import contextlib, errno, os, sys, time
	path, call = sys.argv[1:]
	results, end = set(), time.monotonic() + 40
	while time.monotonic() < end:
	    if call == 'open':
	        try:
	            os.close(os.open(path, os.O_RDWR | os.O_CREAT))
	            results.add('opened')
	        except OSError as e:
	            results.add(errno.errorcode[e.errno])
	        continue
	    with contextlib.suppress(OSError):
	        if call == 'unlink':
	            os.unlink(path)
	        else:
	            with open(path, 'ab', buffering=0) as f:
	                f.write(b'1\n')
	for result in results:
	    os.write(1, f'{result}\n'.encode())
	PY
}

for i in 1 2 3; do
	for call in open append unlink; do repeat $i $call >> "$tmp/results" & done
done
wait
ok 'the opens succeed' grep -q opened "$tmp/results"
is "$(matching -vxE 'opened|ENOENT' "$tmp/results")" '' 'or fail with the ENOENT of fault 85'
done_testing
