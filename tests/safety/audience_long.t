#!/usr/bin/env bash
# All sequences of audience.py: one or two changes, a sample of three, and each kind of restore.
export AUDIENCE_OPTIONS=${AUDIENCE_OPTIONS-}
exec "$(dirname "$0")/audience.t"
