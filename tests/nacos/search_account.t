#!/usr/bin/env bash
# An account that is limited to one group can search that group, and no other.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl jq
patient_up 1
groups=$(host 1)/nacos/config/public
mkdir -p "$groups"/{G,H} && echo a > "$groups/G/a.yaml" && echo b > "$groups/H/b.yaml"
gov account add --state "$(state 1)" app --uid 4001 --path nacos/config/public/G <<< password \
    > /dev/null
printf '[doors]\nnacos_auth = password\n' >> "$(cluster conf 1)"
url=$(cluster nacos)/nacos/v1
token=$(curl -s -d 'username=app&password=password' "$url/auth/login" | jq -r .accessToken)
search() { curl -s "$url/cs/configs?accessToken=$token&search=blur&$1" "${@:2}"; }

is "$(search group=G | jq -r '.pageItems[].dataId')" a.yaml 'it finds its own configuration'
for query in group=H 'group=*' dataId=b.yaml; do
	is "$(search "$query" -o /dev/null -w '%{http_code}')" 403 "$query is refused"
done
done_testing
