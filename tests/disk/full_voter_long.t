#!/usr/bin/env bash
# A voter with a full disk refuses entries, but must find its leader again to renew its session.
# shellcheck disable=SC2034,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disks.sh"
need_mounts
DISK_SIZE=160M
need_disks
cluster_up 3
leader=1 full=3
states_on_disks $full
leads() { [ "$(cluster leader)" = "$leader" ] || gov transfer h"$leader" --state "$(state "$leader")"; }
wait_for 6 leads > /dev/null
# shellcheck disable=SC2016
gov lock "$(host $full)/locks/job" -- sh -c 'touch "$0"; exec sleep 900' "$tmp/held" &> /dev/null &
holder=$!
wait_for 6 test -e "$tmp/held"

fallocate -l 1G "$(state $full)/filler" 2> /dev/null
dd if=/dev/zero of="$(state $full)/rest" bs=4k 2> /dev/null
fill() {
	head -c 900000 /dev/urandom | gov put "$(host $leader)/config/big" > /dev/null
	[ "$(head -n 1 "$(host $full)/.gov/health")" != ok ]
}
wait_for 12 fill
fill # an entry that the voter refuses
has_ended() { ! kill -0 "$holder"; }

fault $full net_drop_in -1
sleep 2 # the outage, of four election timeouts
fault $full net_drop_in 0
nok 'a short outage does not end its session within twice the TTL' poll_for 2 has_ended
cluster restart $full
nok 'nor does a reload' poll_for 2 has_ended
done_testing
