#!/usr/bin/env bash
# L1: a govfsd in a container keeps its promises across a crash, also to a gov lock outside.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock nsenter unshare
unshare --pid --fork --mount-proc true || skip_all 'needs PID namespaces'
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 30000' cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
A=$(host "$leader") B=$(host $me)

# Host `me' runs in new PID and mount namespaces, whose first process is `init'.
start_container() {
	unshare --pid --fork --mount-proc sh -c ': > "$0"; while sleep 1; do :; done' "$tmp/up" \
	    &> /dev/null {tap_out}>&- {tap_err}>&- &
	container=$!
	wait_for 10 rm "$tmp/up"
	read -r init < "/proc/$container/task/$container/children"
	start_inside
}
start_inside() {
	inside "$GOV_SRC/examples/cluster" "$DIR" start $me
	wait_for 10 inside gov sync "$B" > /dev/null
}
# Outside the container, the number in its pid file is that of another process.
kill_container() { rm -f "$DIR/$me/pid"; kill -KILL "$init"; wait "$container" 2> /dev/null; }
inside() { nsenter -t "$init" --mount --pid "$@" {tap_out}>&- {tap_err}>&-; }
outside() { nsenter -t "$init" --mount unshare --mount-proc "$@" {tap_out}>&- {tap_err}>&-; }
is_writable() { inside gov put "$B/config/tick" <<< 1 2> /dev/null; }
is_listed() { grep -q "^$1 .*host=h$me " "$A/.gov/locks/locks/$2"; }

gov lock "$B/locks/earlier" -- sh -c 'echo $PPID > "$0"; exec sleep 3000' "$tmp/earlier" \
    &> /dev/null &
wait_for 10 test -s "$tmp/earlier" && guard=$(< "$tmp/earlier")
kill -STOP "$guard"
cluster kill $me && umount -l "$B" 2> /dev/null
rm -f "$DIR/$me/pid"
start_container
trap 'kill_container; kill -KILL $guard $plain 2> /dev/null; tap_cleanup' EXIT
nok "L1: a start in a new PID namespace waits for the old one's paused gov lock" is_writable
nok 'L1: and keeps its lock' flock -n "$A/locks/earlier" true
ok 'the log says why' grep -q 'still counts on a lock.*cannot identify' "$DIR/$me/log"
kill -CONT "$guard"
gov lock --break --force "$A/locks/earlier"
ok 'the wait ends when the old session has no lock' wait_for 10 is_writable

inside gov lock "$B/locks/inner" -- sh -c ': > "$0"; exec sleep 3000' "$tmp/inner" &> /dev/null &
wait_for 10 test -e "$tmp/inner"
outside flock -F "$B/locks/plain" sh -c 'echo $$ > "$0"; exec sleep 3000' "$tmp/plain" &> /dev/null &
wait_for 10 test -s "$tmp/plain" && plain=$(< "$tmp/plain")
# A new gov lock gets the same pid.  It waits through another host's mount, so that it is sure to
# exist when govfsd looks.
pid=$(sed -n 's/^held.* pid=\([0-9]*\).*/\1/p' "$A/.gov/locks/locks/inner")
inside "$GOV_SRC/examples/cluster" "$DIR" kill $me
wait_for 10 inside test ! -e "/proc/$pid"
inside sh -c 'echo $(($0 - 1)) > /proc/sys/kernel/ns_last_pid; gov lock "$1" -- true &' \
    "$pid" "$A/locks/inner" &> /dev/null
wait_for 10 grep -q "^waits .* pid=" "$A/.gov/locks/locks/inner"
is "$(inside cat "/proc/$pid/comm")" gov 'a new gov lock has the pid of the dead one'
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 5000/' "$(cluster conf $me)"
start_inside
ok 'a start waits neither for that process, nor for flock' wait_for 10 is_writable
ok 'and releases their locks' flock -w 60 "$A/locks/inner" flock -n "$A/locks/plain" true

# A host whose disk hangs withdraws its waiters, and later repeats their requests.
flock -F "$A/locks/outer" sleep 3000 &
first=$!
wait_for 10 grep -q ^held "$A/.gov/locks/locks/outer"
outside gov lock "$B/locks/outer" -- sh -c 'echo $PPID > "$0"; exec sleep 3000' "$tmp/outer" \
    &> /dev/null &
wait_for 10 is_listed waits outer
ok 'govfsd reloads while a gov lock outside waits' \
    inside "$GOV_SRC/examples/cluster" "$DIR" restart $me
inside gov debug fault --state "$(state $me)" wal_sync_hold 1
gov put "$A/config/tick" <<< 2
wait_for 10 eval '! is_listed waits outer'
inside gov debug fault --state "$(state $me)" wal_sync_hold 0
kill $first
wait_for 10 test -s "$tmp/outer" && guard=$(< "$tmp/outer")
kill -STOP "$guard"
kill_container
start_container
nok 'L1: a start waits for a paused gov lock that it cannot see' is_writable
nok 'L1: and keeps its lock' flock -n "$A/locks/outer" true
gov lock --break --force "$A/locks/outer"
ok 'a forced break ends that wait' wait_for 10 is_writable
done_testing
