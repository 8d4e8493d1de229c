#!/usr/bin/env bash
# The kernel of another host judges gov access on random trees; see access_random.py.
#
#   GOV_SEED=4711 ACCESS_TREES=100 tests/accounts/access_random.t
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need setfacl
patient_up 2
run_actors accounts/access_random.py
done_testing
