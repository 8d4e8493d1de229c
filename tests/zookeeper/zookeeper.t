#!/usr/bin/env bash
# ZooKeeper's clients on the tree that people edit; the cases are in zookeeper.py.
#
#   zookeeper.t [CASE...]
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr openssl python3 vim
patient_up 3
DOORS=$(cluster zookeeper) || bail_out "the doors don't open"
export DOORS DIR
run_actors zookeeper/zookeeper.py "$@"
ok "all hosts have the same tree, and it is sound" wait_for 10 same 1 2 3
done_testing
