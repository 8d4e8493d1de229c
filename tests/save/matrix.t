#!/usr/bin/env bash
# The quick part of the save matrix: one writer for each way of replacing a file.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/save/save.sh"
export SAVE_WRITERS=${SAVE_WRITERS:-shell-late,cp,vim,install,git,put,restore}
export SAVE_WATCHERS=${SAVE_WATCHERS:-watchdog,modify,close_write,moved_to}
matrix_up
run_matrix
done_testing
