#!/usr/bin/env bash
# An observer that looks for another upstream host may first reach a voter whose disk has failed.
# Its requests do not fail for that.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
observer=$(cluster add observer)
broken=$(($(cluster leader) % 3 + 1))
until [ -e "$tmp/stop" ]; do
	gov put --state "$(state "$observer")" "$(host "$observer")/config/file" <<< $RANDOM
	gov sync --state "$(state "$observer")"
	echo round
done &> "$tmp/output" &
writer=$!
rounds_reach() { [ "$(grep -c round "$tmp/output")" -ge "$1" ]; }
fault $broken wal_write_eio 100000
wait_for 9 sh -c 'gov status --state "$0" | grep -q ^readonly' "$(state $broken)"
for _ in {1..10}; do
	cluster restart "$observer"
	wait_for 9 rounds_reach $(($(grep -c round "$tmp/output") + 5))
done
touch "$tmp/stop"
wait $writer
is "$(matching quorum "$tmp/output")" '' 'no request fails for lack of a quorum'
done_testing
