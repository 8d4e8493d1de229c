#!/usr/bin/env bash
# L1, L7: a break or a stop passes a lock on only after its holder has stopped.  No session expires
# here, so every release comes from the holder's host.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 600000
write_timeout_ms = 30000' cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
A=$(host "$leader") B=$(host $me)

# hold NAME: on B.  Sets `command', and `guard', the process that would terminate it.
hold() {
	gov lock "$B/locks/$1" -- sh -c 'echo $PPID $$ > "$0"; exec sleep 3000' "$tmp/$1" &> /dev/null &
	wait_for 10 test -s "$tmp/$1"
	read -r guard command < "$tmp/$1"
}
# follow NAME: the next holder, on A, notes whether that command still runs.
follow() {
	flock "$A/locks/$1" sh -c 'kill -0 "$1" 2> /dev/null && echo overlap || echo alone' \
	    sh "$command" > "$tmp/$1.next" &
	wait_for 10 grep -q ^waits "$A/.gov/locks/locks/$1"
}
next_saw() { wait_for 10 test -s "$tmp/$1.next" && cat "$tmp/$1.next"; }
is_free() { flock -n "$A/locks/$1" true; }
has_ended() { [ ! -d "/proc/$1" ] || grep -qs '^State:.Z' "/proc/$1/status"; }
token_of() { sed -n 's/^held.*token=//p' "$A/.gov/locks/locks/$1"; }

hold healthy && follow healthy
ok 'L7: gov lock --break' gov lock --break "$A/locks/healthy"
is "$(next_saw healthy)" alone 'L1: the next holder starts after the first has ended'

hold paused
mkdir "$A/config/guarded" && gov attr "$A/config/guarded" gov.guard /locks/paused
kill -STOP "$guard"
token=$(token_of paused)
gov lock --break "$A/locks/paused" 2> "$tmp/note" &
breaker=$!
ok 'L7: .gov/locks shows a broken lock' \
    wait_for 10 grep -q "^held .* state=broken token=$token\$" "$A/.gov/locks/locks/paused"
sync_host "$B"
nok 'L5: which passes no guard' gov put "$B/config/guarded/f" <<< x 2> /dev/null
ok 'gov says how to end its wait' wait_for 10 grep -q -- "--force --token $token" "$tmp/note"
mv "$A/locks/paused" "$A/locks/renamed"
cluster restart $me && cluster restart "$leader" && cluster ready 60
mv "$A/locks/renamed" "$A/locks/paused"
nok 'L1: the lock stays while its holder counts on a promise, also across reloads' is_free paused
nok 'and gov still waits, also while the file has another name' has_ended $breaker
kill -CONT "$guard"
ok 'L7: gov returns once the holder has stopped' wait $breaker
ok 'L7: the lock is then free' is_free paused
rm "$tmp/paused" && hold paused
nok 'L7: a repeated request fails' gov lock --break --token "$token" "$A/locks/paused" 2> /dev/null
omits broken 0 'L7: and does not break the next holder' cat "$A/.gov/locks/locks/paused"

kill -STOP "$guard"
ok 'L7: --force does not wait' gov lock --break --force "$A/locks/paused"
ok 'L7: and frees the lock' is_free paused
kill -CONT "$guard"
ok 'L7: the command still ends' wait_for 10 has_ended "$command"
exits 2 '--force requires --break' gov lock --force "$A/locks/paused" -- true 2> /dev/null

# L8: this validator stands for one that times out during the unlock, and later accepts.
for i in 1 2 3; do
	mkdir -p "$DIR/$i/checks"
	printf '#!/bin/sh\n[ ! -e "${0%%/*}/reject" ]\n' > "$DIR/$i/checks/moody"
	chmod 755 "$DIR/$i/checks/moody"
done
mkdir "$B/config/app" && echo old > "$B/config/app/f"
gov attr "$B/config/app" gov.check moody
is "$(python3 - "$B" "$A" "$DIR/$me/checks/reject" <<'PY'
import fcntl, os, subprocess, sys
here, there, reject = sys.argv[1:]
lock = os.open(here + '/locks/app', os.O_RDWR | os.O_CREAT)
fcntl.flock(lock, fcntl.LOCK_EX)
data = os.open(here + '/config/app/f', os.O_WRONLY | os.O_TRUNC)
os.write(data, b'first\n')
open(reject, 'w').close()
fcntl.flock(lock, fcntl.LOCK_UN)
os.unlink(reject)
subprocess.run(['gov', 'sync', there], check=True, stdout=subprocess.DEVNULL)
subprocess.run(['flock', there + '/locks/app', 'gov', 'put', there + '/config/app/f'],
               input=b'second\n', check=True)
try: os.close(data)
except OSError: print('refused')
PY
) $(flock "$A/locks/app" cat "$A/config/app/f")" 'refused second' \
    'L8: a write that the release could not commit is not committed by a later close'

# The host applies nothing, so only the leader's notices can reach it.
leader=$(cluster leader) me=$((leader % 3 + 1))
A=$(host "$leader") B=$(host $me)
hold other && other=$command
hold forced && forced=$command
hold stuck && follow stuck
fault $me wal_sync_hold 1
gov put "$A/config/tick" <<< 1
gov lock --break --force "$A/locks/forced"
ok 'L7: a forced break ends the command on a host whose disk hangs' wait_for 10 has_ended "$forced"
gov lock --break "$A/locks/stuck" 2> /dev/null &
is "$(next_saw stuck)" alone 'L7: that host also releases a broken lock'
fault $me wal_sync_hold 0
nok "L7: the host's other locks stay" has_ended "$other"
cluster ready 60

hold stopped && follow stopped
daemon=$(cluster pid $me)
kill "$daemon"
is "$(next_saw stopped)" alone 'L1: a stop passes the lock on after its holder has ended'
wait_for 10 has_ended "$daemon"

cluster start $me && cluster ready 60
ok 'the next start does not wait' wait_for 10 gov put "$B/config/tick" <<< 1 2> /dev/null
omits 'still counts on a lock' 0 'for any promise' cat "$DIR/$me/log"

# The paused holder of `frozen' keeps the mount serving while `queued' is released.
hold queued
flock "$B/locks/queued" touch "$tmp/started" 2> /dev/null &
queued=$!
wait_for 10 grep -q ^waits "$A/.gov/locks/locks/queued"
hold frozen
kill -STOP "$guard"
cluster restart $me # the promise's processes must stay known
daemon=$(cluster pid $me)
kill "$daemon"
wait $queued
flock -n "$B/locks/new" touch "$tmp/started" 2> /dev/null
nok 'L1: a stopping host grants no lock, to a waiter or a new request' test -e "$tmp/started"
ok 'a stop does not wait for the lease of a paused holder' wait_for 10 has_ended "$daemon"
is_writable() { gov put "$A/config/tick" <<< 2; }
wait_for 10 is_writable
nok 'L1: but leaves its lock to expire' is_free frozen
cluster start $me
wait_for 10 gov sync "$B" &> /dev/null
ok 'the next govfsd logs that it waits' \
    wait_for 10 grep -q 'before the start.*until you end' "$DIR/$me/log"
nok 'and refuses changes' mkdir "$B/config/early" 2> /dev/null
is "$(head -n 1 "$B/.gov/health")" lost 'its health is not ok'
like "$(gov why "$B/config/early")" '*from before govfsd was started*' 'gov why names the cause'
like "$(gov recover --from-this-host --state "$(state $me)" 2>&1 < /dev/null)" '*has quorum*' \
    'gov recover still refuses'
nok 'L1: a start keeps the promises that the stop has left' is_free frozen
follow frozen
kill -CONT "$guard"
is "$(next_saw frozen)" alone 'L1: until their holder has ended'
ok 'then the host accepts changes' wait_for 10 gov put "$B/config/tick" <<< 4 2> /dev/null
is_recorded() { grep -qw "^[0-9]* $guard" "$(state $me)/promises"; }
ok 'and drops the holder from its record' wait_for 10 eval '! is_recorded'
done_testing
