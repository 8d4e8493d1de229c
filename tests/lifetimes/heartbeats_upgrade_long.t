#!/usr/bin/env bash
# T6, O9: open heartbeat files outlive a reload from 0.3.0 to this release, and back.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
need_release 8f29be52
make_tmp
ln -s "$release"/govfs-* "$tmp" && cp "$release/govfsd" "$tmp"
GOV=$release/gov GOVFSD=$tmp/govfsd patient_up 3
run_actors lifetimes/heartbeats.py upgrade "$tmp/govfsd" "$release/govfsd" "$GOVFSD"
ok "all hosts have the same digest" wait_for 10 same 1 2 3
done_testing
