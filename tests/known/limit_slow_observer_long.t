#!/usr/bin/env bash
# An observer reconnects after a second of silence, and each connection starts an entry again.
# A slow link has such gaps after packet loss.  Here they are staged, so that every run has them.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need jq
wan_up a b b
cluster_up 3
make_leader 2
wait_for 9 gov member demote h1 --mount "$(host 2)" > /dev/null
observer_has() { gov status --json --mount "$(host 1)" | jq -e "$1" > /dev/null; }
wait_for 9 observer_has '.role == "observer" and .health == "ok"'

received() { ip -n "$NET-1" -s -j link show wan1 | jq '.[0].stats64.rx.bytes'; }
has_arrived() { cmp -s "$tmp/large" "$(host 1)/config/large"; }
has_received() { has_arrived || (($(received) >= $1)); }
is_disconnected() { ! ip netns exec "$NET-1" ss -Htn state established | grep -q .; }

size=900000
head -c $size /dev/urandom > "$tmp/large"
wan 10 1 "1 $(($(received) + size / 2))"
gov put "$(host 2)/config/large" < "$tmp/large"
# Together, the parts are twice as large as the file.
for _ in 1 2 3 4 5 6; do
	wan_link 1 down
	wait_for 6 is_disconnected
	before=$(received)
	wan 10 1 "1 $((before + size / 2))" # however late this script takes the link down again
	wan_link 1 up
	wait_for 6 has_received $((before + size / 3))
done
file=missing
! has_arrived || file=complete
is $file missing 'the limit (docs/limits.md): each gap restarts the transfer'

wan 10 0.128 "1 $((before + size * 3 / 4))" # the file must not arrive during these checks
has_alarm() { grep -q '^lagging: h1 ' <<< "$(gov health --mount "$(host "$1")")"; }
ok 'a voter reports the lag' wait_for 6 has_alarm 2
ok 'so does the observer' wait_for 6 has_alarm 1
wan 10 2
ok 'the workaround: the file arrives over a steady link of 2 Mbit/s' wait_for 6 has_arrived
done_testing
