#!/usr/bin/env bash
# govfs_request_time_seconds counts each write once, on its own host, however it arrives.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl python3
patient_up 2
A=$(host 1)
etcd=$(cluster etcd | head -n 1)
zookeeper=$(cluster zookeeper | head -n 1)
link=$(cluster web 1)
cluster ready 60
token=$(gov token create test --mount "$A")

post() { curl -fsS --noproxy '*' -o /dev/null "$@"; }
by_mount() { mkdir "$A/config/d$1"; }
by_gov() { gov put "$A/config/f" <<< "$1" > /dev/null; }
by_api() { post "${link%%/#*}/api/v1/files/config/g" -X PUT -d "$1" -H "Authorization: Bearer $token"; }
by_etcd() { post "http://$etcd/v3/kv/put" -d '{"key": "L2E=", "value": "MQ=="}'; }
count() { metric "$1" govfs_request_time_seconds_count; }

wait_for 3 by_etcd
for way in mount gov api etcd; do
	here=$(count 1) there=$(count 2)
	for i in 1 2 3 4 5; do "by_$way" $i; done
	gov sync "$(host 2)" > /dev/null
	is "$(($(count 1) - here)) $(($(count 2) - there))" '5 0' "five writes by $way"
done

here=$(count 1)
python3 -c 'import sys, zk
client = zk.Client(sys.argv[1])
for i in range(5):
    client.create(f"/n{i}")' "$zookeeper"
ok 'five writes by ZooKeeper, and its session' test $(($(count 1) - here)) -ge 5
done_testing
