#!/usr/bin/env bash
# Beside a voter of 0.9.0, join tokens stay as they were in that release.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
need_release 01aa0b3b
new=$GOVFSD
GOVFSD=$release/govfsd patient_up 3
upgrade() { cluster kill "$1" && GOVFSD=$new cluster start "$1" && cluster ready 60; }
invite() { gov invite "$@" --state "$(state 1)" 2>&1; }
has_level() { [ "$(gov status --json --state "$(state 1)" | jq .feature_level)" -ge "$1" ]; }
# shellcheck disable=SC2317
digests_agree() { [ "$(digest 1)" = "$(digest 2)" ] && [ "$(digest 1)" = "$(digest 3)" ]; }

wait_for 30 has_level 16 || bail_out "the level does not rise"
upgrade 1

for _ in {1..64}; do invite > /dev/null; done
is "$(invite --list --json | jq '.tokens | length')" 64 "tokens can be listed"
like "$(invite --revoke 1)" '*needs cluster feature level 17*' "a revocation names the level"
fault "$(cluster leader)" lived_s 7200
like "$(invite)" '*too many*' "expired tokens count once more, as the older voters decide"
id=$(gov invite --json --state "$(state 1)" | jq -r .id)
ok "all hosts have one digest" wait_for 30 digests_agree

upgrade 2
upgrade 3
ok "the level rises" wait_for 10 has_level 17
ok "an earlier token can be revoked" invite --revoke "$id"
ok "all hosts still have one digest" wait_for 30 digests_agree
done_testing
