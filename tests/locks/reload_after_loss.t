#!/usr/bin/env bash
# L1: a host that has lost its session keeps a promise, also if it is reloaded meanwhile.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/order/checkpoints.sh
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need flock python3
long_sessions_up 2
observer=$(cluster add observer)
leader=$(cluster leader)
follower=$((3 - leader))
touch "$(host 1)/config/job"
sync_host "$(host "$observer")"

python3 - "$(host "$observer")/config/job" "$tmp/held" <<-'PY' &
import fcntl, os, sys, time
fd = os.open(sys.argv[1], os.O_RDWR)
fcntl.flock(fd, fcntl.LOCK_EX)
fcntl.ioctl(fd, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))  # GOVFS_IOC_LEASE
open(sys.argv[2], 'w').close()
time.sleep(900)
PY
holder=$!
wait_for 5 test -e "$tmp/held"

# A checkpoint that interrupts this mkdir ends the session long before the promise (O10).
fault $follower wal_sync_hold 1
mkdir "$(host "$observer")/locks/nightly-backup" 2> /dev/null &
wait_for 5 grep -qr nightly-backup "$(state "$leader")/wal"
partition "$observer"
fault $follower wal_sync_hold 0
wait_for 5 test -d "$(host 1)/locks/nightly-backup"
discard_entries 1 2
reconnect "$observer"
ok 'the host loses its session' wait_for 10 grep -q 'session: .* lost' "$DIR/$observer/log"
exits 1 'L1: the promised lock stays' flock -n "$(host 1)/config/job" true

ok 'the host reloads' cluster restart "$observer"
# The second barrier follows whatever the new govfsd has sent at its start.
sync_host "$(host "$observer")"
touch "$(host 1)/config/later"
sync_host "$(host "$observer")"
exits 1 'L1: also after a reload' flock -n "$(host 1)/config/job" true
kill $holder
ok 'until its holder ends' wait_for 10 flock -n "$(host 1)/config/job" true
ok 'the host then accepts changes again' wait_for 10 touch "$(host "$observer")/config/back"
done_testing
