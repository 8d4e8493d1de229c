#!/usr/bin/env bash
# upgrade_data.t, from the release with feature level 8.
UPGRADE_FROM=4b547d32 exec "${GOV_SRC:-$(dirname "$0")/../..}/tests/hosts/upgrade_data.t"
