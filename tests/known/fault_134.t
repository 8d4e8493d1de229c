#!/usr/bin/env bash
# Known fault 134: a follower repeats a freeze whose commit is slow, and the repeat undoes a thaw.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF=$'session_ttl_ms = 300000\nwrite_timeout_ms = 60000' cluster_up 2
leader=$(cluster leader)
follower=$((3 - leader))
dir=$(host "$leader")/config/shop
mkdir "$dir"
sync_host "$(host $follower)"

count_proposed() {
	gov debug metrics --state "$(state "$leader")" | sed -n 's/^govfs_commands_proposed //p'
}
has_proposed() { [ "$(count_proposed)" -gt "$before" ]; }
thaw() { gov thaw --state "$(state "$leader")" "$dir" > /dev/null; }

fault $follower wal_sync_hold 1
gov freeze --state "$(state $follower)" -m nightly-backup "$(host $follower)/config/shop" \
    > /dev/null &
freezing=$!
wait_for 5 grep -qr nightly-backup "$(state "$leader")/wal"
before=$(count_proposed)
thaw &
thawing=$!
wait_for 5 has_proposed
sleep 10 # no metric counts the repeats, which are at most eight seconds apart
fault $follower wal_sync_hold 0
ok 'the freeze succeeds' wait $freezing
ok 'so does the thaw after it' wait $thawing
sync_host "$(host "$leader")"
known_fault 134 "$(touch "$dir/file" 2> /dev/null && echo thawed || echo frozen)" frozen thawed \
    'a freeze is applied once'
thaw
ok 'the workaround: a second thaw' touch "$dir/file"
done_testing
