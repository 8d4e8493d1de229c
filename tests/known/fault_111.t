#!/usr/bin/env bash
# F10: the loser of a create race shares its page cache with a reader that the winner's mode admits.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2

# losers_view DIRECTORY_MODE: what another user reads of a private file that root creates there
losers_view() {
	mkdir -m "$1" "$(host 1)/config/$1" && sync_host "$(host 2)"
	python3 - {"$(host 1)","$(host 2)"}"/config/$1/key" <<-'PY'
	import contextlib, fcntl, mounts, os, sys
	there, here = sys.argv[1:]

	def send(fd):
	    out, into = os.pipe()
	    return os.read(out, os.sendfile(into, fd, 0, os.fstat(fd).st_size)).decode()

	with contextlib.suppress(PermissionError):
	    os.seteuid(60001)
	    writer, reader = os.open(here, os.O_RDWR | os.O_CREAT | os.O_TRUNC), os.open(here, 0)
	    os.seteuid(0)
	    roots = os.open(here, os.O_RDONLY)
	    with open(os.open(there, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), 'w') as file:
	        file.write('secret')
	    with contextlib.suppress(OSError):
	        fcntl.flock(writer, fcntl.LOCK_SH)
	    mounts.sync(os.path.dirname(here))
	    os.pread(roots, 9, 0), send(roots)
	    os.seteuid(60001)
	    print(send(reader))
	PY
}

known_fault 111 "$(losers_view 777)" secret '' 'the loser cannot read the file'
is "$(losers_view 755)" '' 'in a directory that only root may write, there is no race'
done_testing
