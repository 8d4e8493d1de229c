#!/usr/bin/env bash
# Below feature level 10, a token that is created under sudo keeps the released format.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need_release 3f806d90
GOV=$release/gov GOVFSD=$release/govfsd patient_up 3
wait_for 10 "$release/gov" token --state "$(state 1)" create before-upgrade > /dev/null
cluster kill 1
cluster start 1
cluster ready 60

create_token() { SUDO_USER=daemon gov token --state "$(state 1)" create by-sudo > /dev/null; }
ok "an upgraded host creates a token under sudo" create_token
sync_host "$(host 2)"
like "$("$release/gov" token --state "$(state 2)" list)" '*by-sudo*' \
    "a host of the old release has that token"
ok "all hosts have one digest" wait_for 10 same 1 2 3
done_testing
