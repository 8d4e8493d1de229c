#!/usr/bin/env bash
# T7, docs/limits.md: a large file leaves the leader just after its uplink has slowed to
# 128 kbit/s.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need jq setfattr
wan_up a b b
cluster_up 3
make_leader 1
for i in 2 3; do hold_lock $i; done

has_lost_session() { grep -q 'was not renewed' "$DIR"/[123]/log; }
has_arrived() { cmp -s "$tmp/large" "$(host "$1")/config/large"; }
is_decided() { has_lost_session || { has_arrived 2 && has_arrived 3; }; }

head -c 900000 /dev/urandom > "$tmp/large"
wan 10 0.128
gov put "$(host 1)/config/large" < "$tmp/large" &> /dev/null {tap_out}>&- {tap_err}>&- &
wait_for 30 is_decided
wan 0
sessions=kept
! has_lost_session || sessions=lost
is $sessions lost 'the limit: a healthy voter loses its session'

cluster ready 90
make_leader 2
wait_for 9 gov member demote h1 --mount "$(host 2)" > /dev/null
is_observer() { gov status --json --mount "$(host 1)" | jq -e '.role == "observer"' > /dev/null; }
wait_for 9 is_observer
for i in 2 3; do
	wait_for 9 touch "$(host $i)/config/session.$i"
	setfattr -n gov.lifetime -v session "$(host $i)/config/session.$i"
done
head -c 900000 /dev/urandom > "$tmp/large"
received() { ip -n "$NET-1" -s -j link show wan1 | jq '.[0].stats64.rx.bytes'; }
wan 10 0.128
before=$(received)
gov put "$(host 2)/config/large" < "$tmp/large"
# The file may never arrive at this speed (limit_slow_observer_long.t).
is_over() { (($(received) - before > 900000)) || grep -qx lost "$(host 2)/nodes/h1/state"; }
wait_for 30 is_over
wan 0
ok 'the workaround: with an observer on the slow link, the others keep their sessions' \
    cat "$(host 2)"/config/session.{2,3}
done_testing
