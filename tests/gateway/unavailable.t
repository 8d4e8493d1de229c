#!/usr/bin/env bash
# Gateways describe the cluster consistently, and send clients away when they cannot serve them.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need curl etcdctl jq python3
need_h2
patient_up 3
probes=127.0.0.1:$(free_port)
for i in 1 2 3; do
	printf '%s\n' '[doors]' 'apollo_members = http://a:8080, http://b:8080/' \
	    'etcd_members = h1=http://one:1, http://h2.example:2, h3=http://three:3' \
	    >> "$DIR/$i/govfs.conf"
done
echo "etcd_metrics = $probes" >> "$DIR/1/govfs.conf"
etcd_up
nacos_up
apollo=$(cluster apollo | head -n 1)
status() { curl -s -o /dev/null -w '%{http_code}' "$@"; }
has_status() { [ "$(status "${@:2}")" = "$1" ]; }
post() { curl -s -d '{}' "http://${endpoint[$1]}/v3/$2"; }
members() { post "$1" cluster/member/list | jq -c '.members | sort_by(.name)'; }

put /key v
is "$(members 2) $(members 3)" "$(members 1) $(members 1)" "all gateways list the same members"
is "$(members 1 | jq -r '.[] | .name, .clientURLs[]' | xargs)" \
    'h1 http://one:1 h2 http://h2.example:2 h3 http://three:3' "they are the hosts, with their URLs"
for i in 1 2 3; do
	like "$(members "$i")" "*\"$(post "$i" maintenance/status | jq -r .leader)\"*" \
	    "gateway $i names one of them as the leader"
done
is "$(curl -s "http://$apollo/services/config" | jq -r '.[].homepageUrl' | xargs)" \
    'http://a:8080/ http://b:8080/' "Apollo's discovery returns apollo_members"
is "$(status "http://$probes/readyz/linearizable_read")" 200 "etcd_metrics serves probes"
is "$(status -X POST "http://$probes/v3/kv/range")" 404 "but no keys"
like "$(curl -s "http://$probes/metrics")" \
    '*leader_changes_seen_total [1-9]*"OK",grpc_method="Put"*} 1*_count{grpc_method="Put"*' \
    "and the metrics of etcd's alerts"

head -c 900000 /dev/zero > "$(host 1)/filler"
quiet gov quota --state "$(state 1)" --bytes 1M
head -c 100000 /dev/zero > "$(host 1)/filler2"
ok "a full tree fails /health" wait_for 5 has_status 503 "http://$probes/health"
like "$(etcdctl alarm list) $(post 1 maintenance/status)" '*alarm:NOSPACE*"errors"*NOSPACE*' \
    "and shows in the alarms and the status"
is "$(status "http://$probes/health?exclude=NOSPACE") $(status "http://$probes/readyz")" '200 200' \
    "probes that exclude the alarm pass, as in etcd"
rm "$(host 1)/filler"
ok "the alarm ends by itself" wait_for 5 has_status 200 "http://$probes/health"

ready=http://${server[1]}/nacos/v1/console/health/readiness
is "$(status "$ready")" 200 "Nacos is ready"
status -G -d 'appId=shop&cluster=default' "http://$apollo/notifications/v2" -m 50 \
    --data-urlencode 'notifications=[{"namespaceName":"a","notificationId":-1}]' > "$tmp/poll" &
poller=$!
cluster kill 1
wait "$poller"
is "$(cat "$tmp/poll")" 503 "without govfsd, an Apollo poll fails before its time is up"
is "$(status "$ready") $(status "${ready/readiness/liveness}") $(status "http://$probes/readyz")" \
    '503 200 503' "readiness probes fail, and Nacos's liveness probe passes"
is "$(python3 -c "from nacos_client import Grpc
check = Grpc('${server[1]}', has_stream=False).check
print(check['@'], check['errorCode'])")" 'ErrorResponse 503' "a new Nacos client is sent elsewhere"
done_testing
