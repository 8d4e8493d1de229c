#!/usr/bin/env bash
# During an upgrade from 0.5.0, upgraded hosts gain the handling of distance and of soak times,
# whichever release leads or relays.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need jq
need_release cd94baa1
wan_up a a b c
old=$release/govfsd new=$INSIDE
INSIDE=$old
CLUSTER_CONF='heartbeat_ms = 300
election_ms = 3000
write_timeout_ms = 30000
session_ttl_ms = 30000' cluster_up 3
cluster add observer > /dev/null || bail_out 'no observer joins'
level() { gov status --json --state "$(state 1)" | jq .feature_level; }
has_level() { [ "$(level)" = "$1" ]; }
wait_for 6 has_level 13
run_as() { cluster kill "$2" && INSIDE=$1 cluster start "$2" && cluster ready 120; } # PROGRAM I
save() { echo "$2" | dd of="$(host "$1")/config/f" conv=fsync status=none; }
roll() { gov rollout "$(host 1)/config/f" <(echo "$1") --rings host=h2,all --wait 1s > /dev/null; }
head -c 900000 /dev/urandom > "$tmp/large"

check_cluster() { # DESCRIPTION
	wan 300 4
	hold_lock 3
	hold_lock 4
	ok "$1: a distant follower saves" save 3 "$1"
	ok "$1: a distant observer saves" save 4 "$1"
	gov put "$(host 1)/config/$1" < "$tmp/large" > /dev/null
	for i in 3 4; do
		ok "$1: h$i receives a large file" wait_for 6 cmp -s "$tmp/large" "$(host $i)/config/$1"
	done
	ok "$1: a rollout finishes" roll "rolled $1"
	ok "$1: both keep their locks" locks_are_held 3 4
	ok "$1: and the leader stays" leads 1
	wan 0
	kill "${lock_holders[@]}"
	wait "${lock_holders[@]}"
}

for i in 3 4; do run_as "$new" $i; done
make_leader 1
check_cluster 'old leader'
run_as "$new" 1
make_leader 1
check_cluster 'new leader'

ok 'the level has not risen' has_level 13
ok 'so a host can be downgraded' run_as "$old" 4
ok 'and writes' save 4 downgraded
for i in 4 2; do run_as "$new" $i; done
is_above_13() { [ "$(level)" -gt 13 ]; }
ok 'it rises after the last upgrade' wait_for 6 is_above_13
sync_host "$(host 2)"
ok 'all hosts have the same tree' wait_for 6 same 1 2 3 4
done_testing
