#!/usr/bin/env bash
# The Nacos protocols in detail (see api.py), and a restore from a backup.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need python3 curl jq
need_h2
export GOV
patient_up 1
nacos_up
run_actors nacos/api.py "${server[1]}" configs invalid listeners http_instances grpc_instances \
    rules freezes updates shared_address betas newer_apis search

quiet gov backup -m "$(host 1)" "$tmp/backup.tar"
cluster down
rm -r "$(state 1)" "$DIR/1/govfs.conf"
quiet gov init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen 127.0.0.1:0 \
    --from "$tmp/backup.tar"
cluster up 1
nacos_up
count() { v1 1 "ns/instance/list?serviceName=$1" | jq '.hosts | length'; }
like "$(v1 1 'cs/configs?dataId=typed' -i)" '*onfig-?ype: json*{}' "a backup keeps content and type"
is "$(count h) $(count live)" '1 1' "and all instances except those of gRPC clients"
like "$(getfattr -n gov.lifetime "$(host 1)"/nacos/naming/*/*/live/* 2>&1)" '*ttl*' \
    "N2: a restored HTTP instance still expires"

nacos_kill 1
echo 'nacos_auth = password' >> "$DIR/1/govfs.conf"
nacos_up
run_actors nacos/api.py "${server[1]}" logins
done_testing
