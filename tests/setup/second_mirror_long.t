#!/usr/bin/env bash
# A second mirror that fails after its admission can repeat gov promote, or run gov join instead.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc
trap - EXIT
rm -f "$tap_errors"
# Calls 18 and 24 come after the admission, and before the commit.
exec python3 "$GOV_SRC/tests/setup/enumerate.py" --modes kill,eio --only 18,24 \
    "$GOV_BUILD" promote-second promote-join
