#!/usr/bin/env bash
# Rollouts wait for reloaders.  Users 5001 and 5002 may write the file, and 5003 may only read it.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq python3 setpriv
reloaders_up 3
install -d -m 2775 -g 5000 "$(on 1 app)"
echo old | install -m 664 /dev/stdin "$(on 1 app/f)"
gov sync --all "$(host 1)" > /dev/null

start() { # HOST
	spawn become 5002 5000 gov reload --name app --timeout 1h \
	    --check "! grep bad $(on "$1" app/f)" \
	    "$(on "$1" app)" -- sh -c "while [ -e $tmp/hold$1 ]; do sleep 0.05; done"
}
author() { quiet as_user 5001 5000 gov rollout "$(on 1 app/f)" "$@"; }
roll() { echo "$1" > "$tmp/new"; author "$tmp/new" --wait 1s "${@:2}"; }
start 2
start 3
third=$!
spawn become 5003 5003 gov reload --name app "$(on 2 app)" -- false
await_states app 'h2:failed h2:loaded h3:loaded'

exits 1 'R10: a file that the canary rejects is rolled back' roll 'bad word' --rings host=h2,all
said '*at ring host=h2*reloader app*on h2*bad word*' 'the author sees the message'
is "$(versions app/f) $(field 1 app .cause)" 'old old old reload_failed' 'no host keeps the file'
omits 'bad word' 0 'the public text does not quote it' field 1 app .text
ok 'the canary loads the old file again' await_states app 'h2:failed h2:loaded h3:loaded'
roll two --rings host=h2 --manual --detach
said '*ignores*uid 5003*' 'the author is warned of a reloader that does not count'
ok 'R10: a user who cannot write the file cannot stop a rollout' author --promote
await_states app 'h2:failed h2:loaded h3:loaded'

ring_is() {
	[ "$(field 1 app '[.hosts[].version, (.reloaders[] | select(.required).state)] | sort |
	    join(" ")')" = "$1" ]
}
touch "$tmp/hold3"
echo three > "$tmp/three"
spawn become 5001 5000 gov rollout "$(on 1 app/f)" "$tmp/three" --rings all --wait 1s
wait_for 5 ring_is 'loaded new new new pending'
like "$(field 1 app .text)" 'waiting for reloader app on h3*' 'R10: a ring waits for all reloaders'
# gov rollout --promote would first wait a minute for the ring.
promote() {
	field 1 app '{request: "rollout-promote", id} | tojson' | python3 -c 'import socket, sys
request = sys.stdin.buffer.read()
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(request)
print(s.makefile().readline())' "$(state 1)/control"
}
like "$(promote)" '*reloader has not loaded*' 'R10: and cannot be promoted'
stop $third
ok 'stopping the reloader does not pass the ring' wait_for 5 ring_is 'dead loaded new new new'
rm "$tmp/hold3"
start 3
ok 'the rollout finishes once it has loaded' wait_for 5 state_is 1 app finished
third=$!
roll four --rings all --manual --detach
wait_for 10 state_is 1 app paused
stop -KILL $third
wait_for 5 ring_is 'dead loaded new new new'
like "$(promote)" '*reloader has not loaded*' 'R10: death after loading also holds the ring'
author --abort
chmod o= "$(on 1 app/f)"
ok 'R9: a reloader that has lost read access is still awaited' \
    await_states app/f 'h2:failed h2:loaded h3:dead'
ok 'all hosts have one digest' wait_for 5 same 1 2 3
reloaders_done
