#!/usr/bin/env bash
# Gateways during an upgrade from the previous release, and the alarm for a dead gateway.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
need_mounts
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need etcdctl jq python3
need_release 4b547d32
GOV=$release/gov GOVFSD=$release/govfsd patient_up 2
upgrade() { cluster kill "$1" && cluster start "$1" && cluster ready; }
creates() { client "c.create('/$1', b'x'); c.create('/$1/child')"; }
admits() { client pass 2> /dev/null; }
has_alarm() { gov health --state "$(state 2)" | grep -q 'not running on h1: etcd'; }
has_no_alarm() { ! has_alarm; }

gateway_up
ok "a new ZooKeeper gateway works with an old govfsd" creates a
upgrade 1
old=$(cat "$DIR/1/doors.pid")
kill -KILL "$old" 2> /dev/null
wait_for 5 etcd_is_gone "$old"
GOVFS_DOORS=$release/govfs-doors gateway_up
wait_for 5 admits
ok "an old gateway works with a new govfsd" creates b
ok "the mixed cluster has one digest" wait_for 5 same 1 2

mkdir "$(host 1)/etcd"
echo before > "$(host 1)/etcd/existing"
upgrade 2
etcd_up
is "$(value /existing)" before "files from before the upgrade become keys"
ok "the old gateway works at the new feature level" creates c
before=$(revision)
put /existing after
cluster restart 1
is "$(events_after "$before")" 'PUT /existing after' "K1: the journal survives a reload"
ok "both hosts have one digest" wait_for 5 same 1 2

etcd_kill 1
ok "another host raises an alarm for a dead gateway" wait_for 20 has_alarm
etcd_up
ok "which clears when the gateway is back" wait_for 5 has_no_alarm
done_testing
