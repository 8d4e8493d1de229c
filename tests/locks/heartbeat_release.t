#!/usr/bin/env bash
# The rewrite of a TTL file does not wait for its timer if another descriptor releases the lock.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
patient_up 2
mkdir "$(host 1)/config/ttl"
setfattr -n gov.lifetime -v ttl=600s "$(host 1)/config/ttl"

# content_after NAME LOCK_NAME: the holder writes "one", and the next holder "new".
content_after() {
	printf old > "$(host 1)/config/ttl/$1" && touch "$(host 1)/config/ttl/$2" && sync_host "$(host 2)"
	python3 - {"$(host 1)","$(host 2)"}"/config/ttl/$1" {"$(host 1)","$(host 2)"}"/config/ttl/$2" <<-'PY' || return
	import fcntl, os, sys
	data, next_data, lock, next_lock = (os.open(path, os.O_WRONLY) for path in sys.argv[1:])
	fcntl.flock(lock, fcntl.LOCK_EX)
	os.write(data, b'one')
	os.close(lock)
	fcntl.flock(next_lock, fcntl.LOCK_EX)
	os.write(next_data, b'new')
	os.close(next_data)
	os.close(data)
	PY
	sync_host "$(host 1)" && cat "$(host 1)/config/ttl/$1"
}
is "$(content_after locked locked)" new 'L3: no heartbeat follows its release'
is "$(content_after beside lock)" new 'L8: nor the release of a separate lock file'
done_testing
