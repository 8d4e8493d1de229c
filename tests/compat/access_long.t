#!/usr/bin/env bash
# etcd grants and if_access with release 0.5.0: its gov, its daemon, and a mixed cluster.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/upgrades.sh
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl jq setfattr
need_release cd94baa1
make_tmp
new=$GOVFSD GOVFSD=$tmp/govfsd
install "$release/govfsd" "$GOVFSD"
patient_up 2
export GOV_STATE=$DIR/1/state
dir=$(host 1)/config/team

api() { curl -sS --noproxy '*' -H "Authorization: Bearer $token" "${link%%#*}api/v1/$1" "${@:2}"; }
tag() { api 'entry?path=config/team/d&attributes=true&sync=true' | jq .access_tag; }
# set_mode MODE TAG
set_mode() {
	api changes --data "{\"propose\": true, \"message\": \"access\", \"changes\":
	    [{\"path\": \"config/team/d\", \"mode\": \"$1\", \"if_access\": $2}]}"
}
grants() { "$1" account grants --json | jq -r .prefix; }
mode_on() { sync_host "$(host "$1")" && stat -c %a "$(host "$1")/config/team/d"; }

wait_for 30 uses_newest_level 1 "$release"
gov account add anna --uid 2001 --no-password > /dev/null
gov account grant anna /app/
token=$(gov token create api --account anna)
is "$(grants gov)" /app/ "the new gov lists the grants of an old daemon"
mkdir "$dir" && install -d -o 2001 "$dir/d"

install "$new" "$GOVFSD"
link=$(cluster web 1) || bail_out "the console did not start"
cluster ready
is "$(grants "$release/gov")" /app/ "the old gov lists the grants of a new daemon"
first=$(tag)
set_mode 0750 "$first" > /dev/null
is "$(mode_on 2)" 750 "an old daemon applies a change that has if_access"
is "$(set_mode 0777 "$first" | jq -r .code)" conflict "a mixed cluster refuses an outdated tag"

cluster restart 2
wait_for 60 uses_newest_level 1
cluster ready
setfattr -n gov.approve -v 1 "$dir"
id=$(set_mode 0711 "$(tag)" | jq .proposal)
like "$("$release/gov" proposals "$id")" '*711*' "the old gov shows a proposal that has if_access"
"$release/gov" approve "$id" > /dev/null
is "$(mode_on 2)" 711 "and approves it"
done_testing
