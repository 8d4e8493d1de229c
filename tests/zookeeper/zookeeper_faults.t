#!/usr/bin/env bash
# What ZooKeeper's clients are told while daemons and doors are killed, stopped and cut off:
# zookeeper_faults.py, for three times HABIT_SECONDS, and each fault once at least.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
CLUSTER_CONF="write_timeout_ms = 3000" cluster_up 3
for i in 1 2 3; do
	printf '\n[doors]\nsession_min_ms = 1500\n' >> "$DIR/$i/govfs.conf"
done
DOORS=$(cluster zookeeper) || bail_out "the doors don't open"
export DOORS DIR
run_actors zookeeper/zookeeper_faults.py
ok "all hosts have the same tree, and it is sound" wait_for 10 same 1 2 3
done_testing
