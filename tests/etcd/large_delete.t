#!/usr/bin/env bash
# The largest deletion that one request may make costs no lease, no lock and no term.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
need_mounts
need etcdctl flock jq python3
cluster_up 3
quiet cluster add observer
etcd_up
in_python() { python3 -c "from etcd_client import *; c = Client(ENDPOINTS[0]); $1"; }
is_locked() { ! flock -n "$(host 1)/locks/held" true; }

in_python "
for n in range(256):
    c.call('kv/txn', success=[
        {'request_put': {'key': b'/db/%d/%d' % (n // 32, 128 * n + i)}} for i in range(128)])"
lease=$(grant 5)
put --lease "$lease" /leased x
ETCDCTL_ENDPOINTS=${endpoint[2]} etcdctl lease keep-alive "$lease" > /dev/null &
renewer=$!
exec {held}> "$(host 3)/locks/held"
flock "$held"
elections() { grep -c 'is the leader, term' "$DIR/1/log"; }
before=$(elections)
leader=$(cluster pid "$(cluster leader)")

read -r deleted percent < <(python3 "$GOV_SRC/tests/etcd/large_delete.py" "$lease")
# With a small CPU share, the leader is silent for this long while it publishes the deletion.
kill -STOP "$leader"
sleep 1.1
kill -CONT "$leader"
is "$deleted" 32768 'one request deletes 32,768 keys'
! has_deadlines ||
    ok 'E4: keep-alives at voters and observers do not wait for the deletion' test "$percent" -lt 60
for i in 1 2 3; do sync_host "$(host "$i")"; done
sleep 6 # a lease that nobody renews any more would have expired by now
is "$(etcdctl get --prefix --keys-only / | xargs)" /leased 'a lease that is being renewed survives'
ok 'so does a lock' is_locked
exits 1 'and no session expires' grep 'was not renewed' "$DIR"/[123]/log
is "$(elections)" "$before" 'the leader stays'
kill "$renewer"
exec {held}>&-
done_testing
