#!/usr/bin/env bash
# A request that names a symbolic link or a partition does not report work on the files behind it.
# shellcheck source=tests/api/api.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need curl jq
patient_up 1
export GOV_STATE=$DIR/1/state
M=$(host 1)
link=$(cluster web 1) && token=$(gov token create test)
api() {
	curl -qs --noproxy '*' -m 120 -H "Authorization: Bearer $token" "${@:2}" "${link%%#*}api/v1/$1"
}
# post ROUTE PATH [MORE JSON]: the refusal's code, or null
post() { api "$1" -d "{\"path\": \"$2\"${3:+, $3}}" | jq -r .code; }
cluster partitions
gov partition create team --hosts all --timeout 5m &> /dev/null
mkdir -p "$M/config/v1/config" && ln -s v1 "$M/config/current"
before=$(rev 1)
echo 1 | tee "$M/team/config/f" > "$M/config/v1/config/f"

for path in team team/config/f; do
	for route in freeze thaw locks/break; do
		is "$(post $route $path)" outside_tree "S2: $route refuses $path"
	done
	is "$(post restore $path "\"to\": $before")" outside_tree 'so does restore'
done
is "$(post freeze config/current)" link_loop 'S2: freeze refuses a link'
is "$(post freeze config/current/config)" not_found 'and a path through it'
is "$(gov freeze)" '' 'nothing is listed as frozen'
for path in team config/current; do
	is "$(api "rules?follow=false&path=$path" | jq '.allowed | contains(["freeze"])')" false \
	    "the console offers no freeze of $path"
	is "$(api "files/$path/config/f" -X PUT -d 2 | jq -r .code)" link_loop 'a write is refused'
	is "$(api "files/$path/config/f" -X DELETE | jq -r .code)" link_loop 'and a deletion'
done
is "$(post freeze config/v1)" null "the link's target can be frozen"
nok 'which blocks writes through the link' gov put "$M/config/current/config/f" <<< 2 2> /dev/null

mkdir "$M/status/web" && gov attr "$M/status" gov.lifetime forever && ln -s web "$M/status/alias"
is "$(post instances/disable status/alias/a '"force": true')" link_loop \
    'no instance is disabled through a link'
done_testing
