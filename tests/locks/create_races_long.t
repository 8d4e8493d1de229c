#!/usr/bin/env bash
# L1: create_races.t with all 1,068 races.
CREATE_RACES=1068 exec "$(dirname "$0")/create_races.t" "$@"
