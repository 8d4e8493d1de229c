#!/usr/bin/env bash
# O3, O5, O9, F2, F11, L8: three hosts increment locked counters through descriptors that stay open,
# across rejections, freezes, outages and reloads.  See counter.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
CLUSTER_CONF=$'session_ttl_ms = 120000\nwrite_timeout_ms = 2000' cluster_up 3
run_actors save/counter.py
ok 'O2: all hosts have the same digest' wait_for 10 same 1 2 3
done_testing
