#!/usr/bin/env bash
# An error of the local database does not make govfsd skip the only checkpoint of a restored cluster.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc
trap - EXIT
rm -f "$tap_errors"
# These calls load the checkpoint into the local database.
exec python3 "$GOV_SRC/tests/setup/enumerate.py" --modes eio --only "$(seq -s, 68 80)" \
    "$GOV_BUILD" start-history
