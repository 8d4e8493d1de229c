#!/usr/bin/env bash
# Every file-changing call of each command that writes state is disturbed; see enumerate.py.
#
#   SETUP_SCENARIOS='init join'   only these scenarios
#   SETUP_MODES=kill,race         only these faults
#   SETUP_SAMPLE=6                so many runs of each scenario, chosen by GOV_SEED
#   SETUP_JOBS=4                  so many runs at once (default: 12 for each core; they mostly wait)
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc mkfs.ext4
need_release
trap - EXIT
rm -f "$tap_errors"
read -ra scenarios <<< "${SETUP_SCENARIOS:-}"
exec python3 "$GOV_SRC/tests/setup/enumerate.py" --old "$release" \
    --jobs "${SETUP_JOBS:-$((12 * $(nproc)))}" \
    ${SETUP_MODES:+--modes "$SETUP_MODES"} ${SETUP_SAMPLE:+--sample "$SETUP_SAMPLE"} \
    "$GOV_BUILD" "${scenarios[@]}"
