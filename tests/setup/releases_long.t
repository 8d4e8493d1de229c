#!/usr/bin/env bash
# An older gov recovers a host that runs this govfsd.  It is supported until the feature
# level rises, so the other host stays on the last release.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_release
GOV=$release/gov GOVFSD=$release/govfsd CLUSTER_CONF='write_timeout_ms = 1000' \
    cluster_up 2 --no-mount
wait_for 30 uses_newest_level 1 "$release"
cluster kill 1
cluster start 1
cluster ready 60
old() { "$release/gov" "$1" --state "$(state 1)" "${@:2}"; }
wait_for 5 sh -c 'echo kept | gov put --state "$0" config/file' "$(state 1)" > /dev/null
cluster kill 2
wait_for 9 sh -c 'gov status --state "$0" | grep -Eq "^(readonly|lost)"' "$(state 1)"
ok 'the older gov recovers the host' old recover --from-this-host --yes &> "$tmp/out"
cluster start 1
ok 'which accepts writes again' cluster ready 60
is "$(gov cat --state "$(state 1)" config/file)" kept 'and has its data'
like "$(old init 2>&1)" '*already initialized*' 'the older gov reads the identity'
done_testing
