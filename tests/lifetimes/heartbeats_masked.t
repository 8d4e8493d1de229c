#!/usr/bin/env bash
# T6: heartbeats.t, as on Linux 6.1.
GOV_KERNEL_MASK=6.1 exec "$(dirname "$0")/heartbeats.t"
