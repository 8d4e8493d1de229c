#!/usr/bin/env bash
# F14, L3: one seed of random.t, for the quick tier.
GOV_SEED=$((${GOV_SEED:-1} + 4)) GOV_SEEDS=1 GOV_STEPS=500 exec "$(dirname "$0")/random.t"
