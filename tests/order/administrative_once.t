#!/usr/bin/env bash
# O5: a follower repeats a freeze whose commit is slow.  The repeat must not undo a later thaw.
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
is_repeated() { [ "$(metric $follower govfs_commands_resent)" -gt "$before" ]; }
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
before=$(metric $follower govfs_commands_resent)
ok 'the follower repeats the freeze after the thaw' wait_for 1 is_repeated
fault $follower wal_sync_hold 0
ok 'the freeze succeeds' wait $freezing
ok 'so does the thaw after it' wait $thawing
sync_host "$(host "$leader")"
ok 'O5: the directory stays thawed' touch "$dir/file"
is "$(gov log members --state "$(state "$leader")" | grep -c 'frozen.*nightly-backup')" 1 \
    'the members log has the freeze once'
gov member drain "h$follower" --state "$(state $follower)" -m new-kernel > /dev/null
like "$(gov log members --state "$(state $follower)")" '*is drained # new-kernel*' \
    'and keeps the message of a command'
done_testing
