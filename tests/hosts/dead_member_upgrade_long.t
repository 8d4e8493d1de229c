#!/usr/bin/env bash
# O9: a rolling upgrade from the last release, of a voter with a mount and of one without, while the
# third voter is dead.  It loses no lock, event or write.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need flock jq
need_release
make_tmp
new=$GOVFSD GOVFSD=$tmp/govfsd

use() { cp --remove-destination "$1" "$GOVFSD"; }
reload() { cluster restart "$1" && cluster ready 60 && cmp "$new" "/proc/$(cluster pid "$1")/exe"; }
level() { gov status --json --state "$(state "$1")" | jq .feature_level; }
holders() { sync_host "$(host 1)" && cat "$(host 1)/.gov/locks/locks/job"; }
is_held() { holders 2> /dev/null | grep -q '^held'; }
has_seen() { grep -q "config/$2\b" "$tmp/events$1"; }
# write NAME: through each running host, and wait for both watchers
write() {
	local i
	echo "$1" > "$(host 1)/config/$1.1" || return
	gov put --state "$(state 2)" "config/$1.2" <<< "$1" > /dev/null || return
	for i in 1 2; do
		wait_for 2 has_seen $i "$1.1" && wait_for 2 has_seen $i "$1.2" || return
	done
}

use "$release/govfsd"
GOV=$release/gov patient_up 1
GOV=$release/gov cluster add no-mount > /dev/null
GOV=$release/gov cluster add > /dev/null
has_three_voters() { gov status --json --state "$(state 1)" | jq -e '.voters == 3' > /dev/null; }
wait_for 20 has_three_voters
cluster kill 3
cluster ready 60

mkfifo "$tmp/release"
flock "$(host 1)/locks/job" cat "$tmp/release" &
holder=$!
wait_for 10 is_held
before=$(holders)
"$release/gov" watch "$(host 1)/config" > "$tmp/events1" 2> "$tmp/watching1" &
watchers=($!)
"$release/gov" watch --state "$(state 2)" config > "$tmp/events2" 2> "$tmp/watching2" &
watchers+=($!)
for i in 1 2; do
	wait_for 3 grep -q '^gov: watching' "$tmp/watching$i" || bail_out "$(< "$tmp/watching$i")"
done
ok 'both watchers work on the last release' write old

use "$new"
ok 'the voter without a mount is reloaded' reload 2
ok 'O9: writes and events continue' write mixed
ok 'the voter with a mount is reloaded' reload 1
ok 'O9: writes and events continue again' write new
is "$(holders)" "$before" 'O9: the lock has kept its holder and token'
is "$(level 1)" "$(newest_level "$release")" 'the dead voter keeps the feature level'

cluster start 3
ok 'the level rises when it returns upgraded' wait_for 20 uses_newest_level 1
sync_host "$(host 3)"
is "$(cd "$(host 3)/config" && cat {old,mixed,new}.[12] | xargs)" 'old old mixed mixed new new' \
    'O1: it has every write'
nok 'L1: and cannot take the lock' flock -n "$(host 3)/locks/job" true
: > "$tmp/release"
wait "$holder"
kill "${watchers[@]}"
ok 'O2: all hosts have the same tree' wait_for 5 same 1 2 3
done_testing
