#!/usr/bin/env bash
# F1, F2, F11, O5, O9: random_outages.t with another seed, and six times as many saves.
GOV_SEED=$((${GOV_SEED:-1} + 1)) OUTAGE_CYCLES=6 exec "$(dirname "$0")/random_outages.t"
