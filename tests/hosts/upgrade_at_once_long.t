#!/usr/bin/env bash
# O9, O1, L1: downgrade_long.t, but the last upgrade reloads all hosts at the same time.
UPGRADE_AT_ONCE=1 exec "${GOV_SRC:-$(dirname "$0")/../..}/tests/hosts/downgrade_long.t"
