#!/usr/bin/env bash
# Login links and the API work during a rolling upgrade, before the cluster has accounts.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need curl jq
need_release 4b547d32
GOV=$release/gov GOVFSD=$release/govfsd patient_up 3
mkdir "$(host 1)/config/app"
wait_for 5 gov tag --state "$(state 1)" before-upgrade
cluster kill 1
cluster start 1
cluster ready 60
link=$(cluster web 1) || bail_out "the upgraded host prints no login link"
api() { curl -qs --noproxy '*' -m 120 -H "Authorization: Bearer $1" "${@:3}" "${link%%#*}api/$2"; }

token=$(api "${link##*=}" login -X POST | jq -r .ticket)
for content in good bad; do
	is "$(api "$token" v1/files/config/app/f -X PUT -d "$content" | jq .ok)" true "PUT $content"
done
is "$(api "$token" 'restore?path=config/app/f' -X POST | jq .code)" 0 "the released restore route"
sync_host "$(host 2)"
is "$(cat "$(host 2)/config/app/f")" good "a host of the old release has the result"
is "$(api "$token" v1/tokens -d '{"name":"ci"}' | jq -r .code)" upgrade_needed \
    "API tokens need the upgrade to finish"
ok "all hosts have one digest" wait_for 10 same 1 2 3
done_testing
