#!/usr/bin/env bash
# L1: a start after a crash releases the host's locks only after its promises have ended.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 30000' cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
A=$(host "$leader") B=$(host $me) record=$(state $me)/promises

# hold NAME [OPTION...]: on B.  Sets `front', `guard' and `command', its three processes.
hold() {
	"${program:-gov}" lock "${@:2}" "$B/locks/$1" -- sh -c 'trap "" USR1; echo $PPID $$ > "$0"; exec sleep 3000' \
	    "$tmp/$1" &> /dev/null &
	front=$!
	wait_for 10 test -s "$tmp/$1"
	read -r guard command < "$tmp/$1"
}
start() { cluster start $me && wait_for 10 gov sync "$B" &> /dev/null; }
crash() { cluster kill $me && start; }
is_free() { flock -n "$A/locks/$1" true; }
is_writable() { gov put "$B/config/tick" <<< 1 2> /dev/null; }
is_held() { ! is_writable && ! is_free "$1"; }
n_waits() { grep -c 'still counts on a lock' "$DIR/$me/log"; }

flock -F "$B/locks/plain" sleep 3000 &
others=($!)
python3 - "$B/locks/former" "$tmp/former" <<'PY' &
import fcntl, os, signal, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.flock(fd, fcntl.LOCK_EX)
fcntl.ioctl(fd, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))  # GOVFS_IOC_LEASE
fcntl.flock(fd, fcntl.LOCK_UN)
open(sys.argv[2], 'w').close()
signal.pause()
PY
others+=($!)
wait_for 10 test -e "$tmp/former"
wait_for 10 grep -q ^held "$A/.gov/locks/locks/plain"
python3 -c 'import signal, sqlite3, sys
db = sqlite3.connect(sys.argv[1])
db.executescript("create table t(x); begin; select * from t")
open(sys.argv[2], "w"); signal.pause()' "$B/config/db" "$tmp/reading" &
dead=($!)
wait_for 10 test -e "$tmp/reading"
mkdir "$B/status/run" && gov attr "$B/status/run" gov.lifetime session
flock -F "$B/status/run/pid" sleep 3000 &
dead+=($!)
for file in config/db status/run/pid; do wait_for 10 grep -q ^held "$A/.gov/locks/$file"; done
hold running
cluster kill $me
nok 'a crash ends a running gov lock' wait "$front"
kill "${dead[@]}"
start
ok 'the next start accepts changes' wait_for 10 is_writable
is "$(n_waits)" 0 'and waits for no process that has exited, has let go or had no promise'
sync_host "$B"
ok 'SQLite works at once' python3 -c 'import sqlite3, sys
sqlite3.connect(sys.argv[1], timeout=0).executescript("insert into t values(1)")' "$B/config/db"
ok 'so does flock -n' flock -n "$B/locks/plain" flock -n "$B/locks/running" true
ok 'and a new pid file' sh -Cc 'echo $$ > "$0"' "$B/status/run/pid"
kill "${others[@]}"

hold slow --kill USR1
slow=$command
hold paused
kill -STOP "$guard"
cluster restart $me
is "$(n_waits)" 0 'a reload does not wait'
crash
ok 'L1: a start after a crash keeps the lock of a paused holder' is_held paused
crash
ok 'L1: so does a start after another crash' is_held paused
cluster restart $me
ok 'L1: and a reload during that wait' is_held paused
kill -CONT "$guard"
wait "$front"
ok 'L1: and that of a command that outlives its signals' is_held slow
kill "$slow"
ok 'the host accepts changes once they have exited' wait_for 10 is_writable
ok 'and has released their locks' wait_for 10 is_free paused

ln -s "$GOV" "$tmp/other-name"
program=$tmp/other-name hold renamed
kill -STOP "$guard"
rm "$A/locks/renamed"
crash
nok 'L1: a start also waits for a renamed gov, and for the lock of a deleted file' is_writable
kill -KILL "$front"
crash
nok 'L1: and for a paused guard whose gov lock was killed' is_writable
kill -CONT "$guard"
ok 'until that guard has ended the command' wait_for 10 is_writable

hold broken
kill -STOP "$guard"
cluster kill $me
gov lock --break --force "$A/locks/broken"
before=$(n_waits)
start
ok 'a start accepts changes if the lock of a paused holder has passed on' is_writable
is "$(n_waits)" "$before" 'and does not wait'
kill -CONT "$guard"

wait "$front"
python3 - "$B/locks/full" "$record" "$tmp/promised" <<'PY' &
import fcntl, os, signal, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.flock(fd, fcntl.LOCK_EX)
os.symlink('/dev/full', sys.argv[3] + '.link')
os.rename(sys.argv[3] + '.link', sys.argv[2])
fcntl.ioctl(fd, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))  # GOVFS_IOC_LEASE
open(sys.argv[3], 'w').close()
signal.pause()
PY
unrecorded=$!
ok 'a promise is made although it cannot be recorded' wait_for 10 test -e "$tmp/promised"
ok 'govfsd warns of that' grep -q 'cannot write .*/promises' "$DIR/$me/log"
crash
ok 'L1: the next start keeps that lock' is_held full
crash
ok 'L1: so does a start after another crash' is_held full
kill $unrecorded
gov lock --break --force "$A/locks/full"
ok 'until the old session has no lock' wait_for 10 is_writable
flock -F "$B/locks/plain" sleep 3000 &
plain=$!
wait_for 10 grep -q ^held "$A/.gov/locks/locks/plain"
crash
ok 'that wait does not return at the next start' wait_for 10 is_writable
kill $plain

mkfifo "$tmp/hung" && mv "$tmp/hung" "$record"
ok 'gov lock works while that write hangs' gov lock "$B/locks/hung" -- true

sed -i 's/^session_ttl_ms = .*/session_ttl_ms = 4000/' "$(cluster conf $me)"
cluster kill $me && echo damaged > "$tmp/record" && mv "$tmp/record" "$record" && start
ok 'a damaged record does not prevent changes' wait_for 10 is_writable
hold frozen
kill -STOP "$guard"
crash
ok 'the wait for a holder that stays paused ends with the TTL' wait_for 10 is_writable
kill -CONT "$guard" 2> /dev/null
done_testing
