#!/usr/bin/env bash
# O10: a voter and an observer install a checkpoint, and keep their sessions.  What happened to
# their locks and files in the skipped entries still takes effect.
# shellcheck disable=SC2016,SC2154,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need etcdctl flock jq python3
long_sessions_up 3
cluster add observer > /dev/null
etcd_up
mapfile -t -O 1 zookeeper < <(cluster zookeeper)
A=$(host 1)/config
mkdir "$A/session" "$A/open"
gov attr "$A/session" gov.lifetime session
gov attr "$A/open" gov.lifetime open
touch "$A"/{kept,job,broken,wanted}{3,4}

# hold NAME FILE: holds a flock.  Once $tmp/go exists, it reads its descriptor into $tmp/NAME.
hold() {
	(
		exec 9< "$2" && flock 9 && touch "$tmp/$1.held" && wait_for 60 test -e "$tmp/go"
		cat <&9 2> /dev/null && echo works > "$tmp/$1" || echo fails > "$tmp/$1"
	) &
	wait_for 5 test -e "$tmp/$1.held"
}
# The client resumes its session, as a library does after a lost connection.
hold_znode() {
	python3 - "${zookeeper[$1]}" "/owner$1" "$tmp" <<-'PY' &
	import os, sys, time, zk
	address, path, tmp = sys.argv[1:]
	client = zk.Client(address)
	client.create(path, b'', zk.EPHEMERAL)
	while not os.path.exists(tmp + '/go'):
	    try:
	        client = client if client.exists(path) else sys.exit('the znode is gone')
	    except OSError:
	        try:
	            client = zk.Client(address, of=client)
	        except OSError:
	            pass
	    time.sleep(0.2)
	client = zk.Client(address, of=client)
	print(client.exists(path).owner == client.session, file=open(tmp + path, 'w'))
	client.close()
	PY
	wait_for 5 test -e "$(host 1)/zk/owner$1"
}
is_queued() { grep -q "waits.* host=h$1" "$(host 1)/.gov/locks/config/wanted$1"; }

for i in 3 4; do
	B=$(host $i)/config
	sync_host "$B"
	echo up > "$B/session/$i"
	(exec 8> "$B/open/$i" && echo up >&8 && exec sleep 900) &
	service[i]=$!
	hold kept$i "$B/kept$i"
	hold broken$i "$B/broken$i"
	gov lock "$B/job$i" -- sh -c 'touch "$0"; exec sleep 900' "$tmp/job$i" &
	job[i]=$!
	flock --no-fork "$A/wanted$i" sh -c 'touch "$0"; exec sleep 900' "$tmp/first$i" &
	first[i]=$!
	wait_for 5 test -e "$tmp/first$i" -a -e "$tmp/job$i" -a -s "$A/open/$i"
	flock "$B/wanted$i" touch "$tmp/granted$i" &
	wait_for 5 is_queued $i
	lease[i]=$(via $i grant 600)
	via $i put --lease "${lease[i]}" "/leased$i" v
	hold_znode $i
	before[i]=$(n_checkpoints $i)
done

partition 3 4
wait_for 10 touch "$A/partitioned"
kill "${first[@]}"
for i in 3 4; do
	gov lock --break --force "$A/broken$i" > /dev/null
	mv "$A/open/$i" "$A/open/renamed$i"
done
discard_entries 1 2
reconnect 3 4
wait_for 30 same 1 2 3 4

for i in 3 4; do
	ok "host $i has installed a checkpoint" test "$(n_checkpoints $i)" -gt "${before[i]}"
	exits 1 'O10: its flock is still held' flock -n "$A/kept$i" true
	ok 'O10: its gov lock job still runs' kill -0 "${job[i]}"
	ok 'O10: its ephemeral files exist' test -e "$A/session/$i" -a -e "$A/open/renamed$i"
	ok 'its waiter gets the lock that was released' wait_for 10 test -e "$tmp/granted$i"
	kill "${service[i]}"
	ok 'T4: a renamed ephemeral file ends with its holder' wait_for 10 test ! -e "$A/open/renamed$i"
	ok 'its etcd lease can be renewed' \
	    wait_for 10 via $i etcdctl lease keep-alive --once "${lease[i]}" > /dev/null
	is "$(via $i value "/leased$i")" v 'and keeps its key'
	via $i etcdctl lease revoke "${lease[i]}" > /dev/null
	ok 'until it is revoked' is_missing "/leased$i"
done
touch "$tmp/go"
for i in 3 4; do
	wait_for 10 test -s "$tmp/kept$i" -a -s "$tmp/broken$i" -a -s "$tmp/owner$i"
	is "$(< "$tmp/kept$i")" works "O10: on host $i, the descriptor of the kept lock works"
	is "$(< "$tmp/broken$i")" fails 'L7: the descriptor of the broken lock fails'
	is "$(< "$tmp/owner$i")" True 'its ZooKeeper session still owns its ephemeral znode'
	ok 'which ends with that session' wait_for 10 test ! -e "$(host 1)/zk/owner$i"
	omits 'are lost' 0 'O10: the host has kept its session' cat "$DIR/$i/log"
done

# The mkdir is committed, but its host does not hear of that.
leader=$(cluster leader)
hold_followers() { for i in 1 2 3; do [ $i = "$leader" ] || fault $i wal_sync_hold "$1"; done; }
hold_followers 1
mkdir "$(host 4)/locks/nightly-backup" 2> /dev/null &
locker=$!
wait_for 5 grep -qr nightly-backup "$(state "$leader")/wal"
partition 4
hold_followers 0
wait_for 5 test -d "$(host 1)/locks/nightly-backup"
discard_entries 1 2 3
reconnect 4
nok 'O10: a mkdir that is under way at a checkpoint fails' wait $locker
ok 'O10: and leaves no lock without an owner' wait_for 10 test ! -e "$(host 1)/locks/nightly-backup"
ok 'the log has the cause' grep -q 'session: .* directory with the session lifetime' "$DIR/4/log"
done_testing
