#!/usr/bin/env bash
# T4, T5: a service that registers again right after its file has ended gets a new file.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
A=$(host 1)/config
for lifetime in open process; do
	mkdir "$A/$lifetime" && gov attr "$A/$lifetime" gov.lifetime $lifetime
done

# Prints the number of rounds in which a registered file was gone.
register_twice() {
	python3 - "$1" <<-'PY'
	import os, sys
	os.chdir(sys.argv[1])
	def register(name, flags):
	    fd = os.open(name, flags | os.O_CREAT)
	    os.write(fd, b'up\n'), os.fsync(fd)
	    return fd
	n_gone = 0
	for i, flags in enumerate([os.O_WRONLY | os.O_TRUNC, os.O_RDWR, os.O_WRONLY | os.O_APPEND] * 10):
	    os.close(register(str(i), flags))
	    fd = register(str(i), flags)
	    os.getxattr('.', 'gov.sync')
	    n_gone += not os.path.exists(str(i)) or open(str(i)).read() != 'up\n'
	    os.close(fd)
	print(n_gone)
	PY
}
is "$(register_twice "$A/open")" 0 'T4: a file that is closed and created again stays while it is open'

# hold FILE: sets `holder', a process that has the file open until it is killed.
hold() {
	rm -f "$tmp/open"
	sh -c 'exec 3> "$0" && : > "$1" && exec sleep 3000' "$1" "$tmp/open" &
	holder=$!
}
# After any directory has changed its attributes, the open also has to walk its path again, which
# the kernel does only once.
for round in open process open+attr process+attr; do
	file=$A/${round%+*}/service
	hold "$file" && wait_for 10 test -e "$tmp/open"
	inode=$(stat -c %i "$file")
	fault 1 parking_hold 1
	[ "$round" = "${round%+*}" ] || gov attr "$A" user.round $round
	fault 1 wal_sync_hold 1
	kill $holder && wait $holder
	ok "$round: a reader does not wait for the removal" cat "$file"
	hold "$file"
	ok "$round: a writer does" wait_for 5 is_waiting_on 1
	fault 1 wal_sync_hold 0
	wait_for 10 test -e "$tmp/open"
	fault 1 parking_hold 0 && sync_host "$A"
	ok "$round: and gets a new file" test "$(stat -c %i "$file")" -ne "$inode"
	kill $holder
	ok "$round: which ends with its holder" wait_for 5 test ! -e "$file"
done

exec 7> "$A/open/stalled"
fault 1 wal_sync_hold 1
exec 7>&-
nok 'T4: the open fails if the removal cannot be committed' \
    python3 -c 'import os, sys; os.open(sys.argv[1], os.O_WRONLY)' "$A/open/stalled" 2> /dev/null
fault 1 wal_sync_hold 0
done_testing
