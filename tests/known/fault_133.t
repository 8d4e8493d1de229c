#!/usr/bin/env bash
# The rewrite of a TTL file waits for its timer if the close of another descriptor releases the lock.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
patient_up 2
mkdir "$(host 1)/config/ttl"
setfattr -n gov.lifetime -v ttl=600s "$(host 1)/config/ttl"

# content_after NAME [fsync]: the holder writes "one", and the next holder "new".
content_after() {
	printf old > "$(host 1)/config/ttl/$1" && sync_host "$(host 2)"
	python3 - {"$(host 1)","$(host 2)"}"/config/ttl/$1" "${2:-}" <<-'PY' || return
	import fcntl, os, sys
	here, there, syncs = sys.argv[1:]
	data, lock = os.open(here, os.O_WRONLY), os.open(here, os.O_WRONLY)
	successor = os.open(there, os.O_WRONLY)
	fcntl.flock(lock, fcntl.LOCK_EX)
	os.write(data, b'one')
	if syncs:
	    os.fsync(data)
	os.close(lock)
	fcntl.flock(successor, fcntl.LOCK_EX)
	os.write(successor, b'new')
	os.close(successor)
	os.close(data)
	PY
	sync_host "$(host 1)" && cat "$(host 1)/config/ttl/$1"
}
# On a slow machine, the timer can come first.
for round in {1..10}; do
	content=$(content_after "file$round")
	[ "$content" = new ] || break
done
known_fault 133 "$content" one new 'L3: no heartbeat follows its release'
is "$(content_after synced fsync)" new 'the workaround: none does after an fsync'
done_testing
