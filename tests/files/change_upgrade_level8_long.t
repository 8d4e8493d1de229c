#!/usr/bin/env bash
# change_upgrade_long.t, from the release with feature level 8.
UPGRADE_FROM=4b547d32 exec "${GOV_SRC:-$(dirname "$0")/../..}/tests/files/change_upgrade_long.t"
