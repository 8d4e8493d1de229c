#!/usr/bin/env bash
# O2, O9, F7: all system calls race on three hosts, also during reloads and leader changes.  No
# daemon dies, hangs or leaks, and the hosts show the same tree.  This is a sample of ./run.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
first=$((GOV_SEED * 1000))
exec "$GOV_SRC/tests/racer/run" --seeds $first:$((first + ${RACER_ROUNDS:-8})) --seconds 2 \
    --disk 0 --disturb none,reload,leader "$@" {tap_out}>&- {tap_err}>&-
