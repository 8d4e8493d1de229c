#!/usr/bin/env bash
# F1, F2, F11, O5, O9: random_outages.t with another seed, and ten times as many saves.
GOV_SEED=$((${GOV_SEED:-1} + 1)) OUTAGE_CYCLES=10 exec "$(dirname "$0")/random_outages.t"
