#!/usr/bin/env bash
# A seeded sample of enumerate_long.t: no interrupted command leaves an empty cluster.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc
trap - EXIT
rm -f "$tap_errors"
exec python3 "$GOV_SRC/tests/setup/enumerate.py" --modes kill,eio,enospc,race --sample 3 \
    "$GOV_BUILD" init-history join recover-conf promote backup
