#!/usr/bin/env bash
# ZooKeeper's clients beside what becomes of hosts: one observes, gets another part, gets the
# tree as a whole; and all of them are lost.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
# shellcheck disable=SC2317
{
	# client HOST PYTHON: at is its door, kept() the client that keep(c) has noted.
	client() {
		python3 -c "from zk import *; import pickle, types
at = '$(sed -n 's/^zookeeper = //p' "$DIR/$1/govfs.conf")'
def keep(c): pickle.dump(types.SimpleNamespace(zxid=c.zxid, session=c.session,
    password=c.password), open('$tmp/session', 'wb'))
def kept(): return pickle.load(open('$tmp/session', 'rb'))
$2"
	}
	says() { [ "$(client "$1" "print(word(at, 'srvr'))" | sed -n 's/^Mode: //p')" = "$2" ]; }
	counted() { [ "$(wc -l < "$tmp/versions")" -gt "$1" ]; }
	goes_on() { wait_for 10 counted $(($(wc -l < "$tmp/versions") + 10)); }
}
member() { gov member "$@" --state "$(state 1)" > /dev/null; }

patient_up 3
is "$(cluster add observer)" 4 'one host observes'
cluster zookeeper > /dev/null || bail_out "the doors don't open"
ok 'its door says so' wait_for 10 says 4 observer
: > "$tmp/versions"
client 4 "import os, time
c = Client(at); c.create('/q'); c.create('/held', mode=EPHEMERAL)
while not os.path.exists('$tmp/end'):
    print(c.set('/held', b'').version, flush=True); time.sleep(0.005)
keep(c)" > "$tmp/versions" &
writer=$!
ok 'a client writes there' goes_on
member promote h4
ok 'the host may vote' wait_for 20 says 4 follower
ok 'and its client goes on' goes_on
member demote h4
ok 'it observes again' wait_for 20 says 4 observer
goes_on
touch "$tmp/end"
ok 'Z5: the client has never lost its connection' wait $writer
is "$(tail -n 1 "$tmp/versions")" "$(wc -l < "$tmp/versions")" 'and each write was done once'

cluster kill 3
setfattr -n gov.keep -v 0 "$(host 1)/config"
client 1 "c = Client(at)
for _ in range(3): c.create('/q/job-', b'x', SEQUENTIAL)
c.delete('/q/job-0000000000')"
for _ in 1 2 3; do
	for _ in $(seq 10); do head -c 1000000 /dev/urandom > "$(host 1)/config/large"; done
	for h in 1 2; do gov checkpoint --state "$(state $h)" > /dev/null; done
done
cluster start 3
ok 'a host gets the tree as a whole' wait_for 20 grep -q 'fetching a checkpoint' "$DIR/3/log"
ok 'and its door comes back by itself' wait_for 20 says 3 follower
is "$(client 3 "c = Client(at, of=kept())
print(c.children('/q'), c.exists('/q').cversion, c.exists('/held').owner == c.session)")" \
    "['job-0000000001', 'job-0000000002'] 4 True" 'with nodes, their counts and sessions'
ok 'all have the same tree' wait_for 10 same 1 2 3 4

rm "$(host 1)/config/large"
gov backup -m "$(host 1)" "$tmp/plain.tar" > /dev/null
gov backup -m "$(host 1)" --history "$tmp/history.tar" > /dev/null
client 1 "c = Client(at, of=kept())
for _ in range(50): c.set('/q', b'later')
keep(c)"
cluster down
rm -r "$DIR"/[234]
for backup in plain history; do
	rm -r "$(state 1)" "$DIR/1/govfs.conf"
	gov init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen 127.0.0.1:0 \
	    --from "$tmp/$backup.tar" > /dev/null
	cluster up 1 && cluster zookeeper > /dev/null
	is "$(client 1 "c = Client(at)
print(c.create('/q/job-', b'', SEQUENTIAL), c.zxid > kept().zxid)")" \
	    '/q/job-0000000003 True' "Z1: of a $backup backup, zxids and sequences go on"
	is "$(client 1 "
try: Client(at, of=kept())
except Expired: print('expired')")" expired 'Z4: and sessions have ended'
	cluster down
done

rm -r "$DIR"
cluster_up 3
cluster zookeeper > /dev/null
session=$(client 1 "c = Client(at); keep(c); print(hex(c.session))")
cluster kill 2
cluster kill 3
wait_for 20 says 1 read-only
ok 'a cluster is recovered' gov recover --from-this-host --yes --state "$(state 1)" \
    > /dev/null 2>&1
cluster down
rm -r "$DIR"/[23]
cluster up 1 && cluster zookeeper > /dev/null
ok "with a session's file" test -e "$(host 1)/zk/%sessions/$session"
is "$(client 1 "
try: Client(at, of=kept())
except Expired: print('expired')")" expired 'Z4: which has ended all the same'
done_testing
