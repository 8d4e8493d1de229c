#!/usr/bin/env bash
# fleet.t with 20 disposable hosts.
FLEET_SIZE=20 FLEET_WAVE=4 exec "${GOV_SRC:-$(dirname "$0")/../..}/tests/hosts/fleet.t"
