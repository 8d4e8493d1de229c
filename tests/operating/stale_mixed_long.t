#!/usr/bin/env bash
# Hosts of the last release answer the periodic read barrier, and a mirror needs none.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/stale.sh"
need_mounts
need jq openssl
need_release
STORE='file'
. "$GOV_SRC/tests/archive.sh"
store_up

GOVFSD=$release/govfsd GOV=$release/gov patient_up 3
GOVFSD=$release/govfsd GOV=$release/gov cluster add observer > /dev/null
cluster add observer > /dev/null
follower=$(($(cluster leader) % 3 + 1))
cluster kill $follower
cluster start $follower
ships mixed $follower
archived $follower
new_host 6 --follow "$(url mixed)" || bail_out 'the mirror does not start'

ok 'old hosts, a new voter, a new observer and a mirror stay ok' stay_ok 1 2 3 4 5 6
is "$(past_warnings $follower 5 6)" '' 'without a warning'
done_testing
