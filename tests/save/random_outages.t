#!/usr/bin/env bash
# F1, F2, F11, O5, O9: random saves, repeated after a quorum loss, a refusal or a reload, publish
# exactly the content whose commit succeeded.  See random_outages.py.  Descriptors that stay open
# recover from outages, and a lost commit never replaces a later one.  See open_outages.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
. "$GOV_SRC/tests/upgrades.sh"
CLUSTER_CONF='session_ttl_ms = 120000' cluster_up 2
wait_for 5 uses_newest_level 1

ok "F1, F2, F11: the saves of seed $GOV_SEED agree with the model" \
    python3 "$GOV_SRC/tests/save/random_outages.py" "$DIR" "$GOV_SEED" "${OUTAGE_CYCLES:-1}"
ok "both hosts have the same digest" wait_for 10 same 1 2

cluster down
rm -rf --one-file-system "$DIR"
CLUSTER_CONF=$'session_ttl_ms = 120000\nwrite_timeout_ms = 3000' cluster up 3 ||
    bail_out 'the second cluster does not come up'
ok "O5: the open descriptors of seed $GOV_SEED recover, and agree with the model" \
    python3 "$GOV_SRC/tests/save/open_outages.py" "$DIR" "$GOV_SEED" "${OUTAGE_CYCLES:-1}"
ok "all three hosts have the same digest" wait_for 10 same 1 2 3
done_testing
