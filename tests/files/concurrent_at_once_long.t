#!/usr/bin/env bash
# F6, F14: every pair of changes in concurrent_calls.py, in its mode at-once.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/concurrent_calls.sh"
all_pairs at-once 25
