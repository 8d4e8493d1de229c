#!/usr/bin/env bash
# gov health names a full disk, also if a host has no room to receive or to install a checkpoint,
# and on an observer.
# shellcheck disable=SC2053,SC2154,SC2317
if [ -z "${HAS_OWN_MOUNTS:-}" ] && unshare --mount true 2> /dev/null; then
	HAS_OWN_MOUNTS=1 exec unshare --mount "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need fallocate jq
[ -n "${HAS_OWN_MOUNTS:-}" ] || skip_all 'needs a mount namespace'
patient_up 3
observer=$(cluster add observer)
trap 'umount -l "$(state 3)" "$(state "$observer")" 2> /dev/null; tap_cleanup' EXIT

move_to_small_disk() {
	cluster kill "$1"
	mv "$(state "$1")" "$tmp/state$1"
	mkdir "$(state "$1")"
	mount -t tmpfs -o size=600m none "$(state "$1")" || bail_out 'cannot mount a tmpfs'
	cp -a "$tmp/state$1/." "$(state "$1")"
	cluster start "$1"
}
# leave_free I MIB: repeated, because the host can take space between df and fallocate
leave_free() { wait_for 10 fill "$@"; }
fill() {
	local free
	rm -f "$(state "$1")/filler"
	free=$(df --output=avail -B1 "$(state "$1")" | tail -n 1)
	fallocate -l $((free - ($2 << 20))) "$(state "$1")/filler"
}
critical() { # I
	gov health --json --state "$(state "$1")" |
	    jq -r '.findings[] | select(.level == "critical") | "\(.code): \(.text)"'
}
has_only() { [[ $(critical "$1") == $2 && $(critical "$1" | wc -l) = 1 ]]; } # I PATTERN
# The alarm about a missing session starts after 5 s with a leader.
keeps_only() {
	local end=$((SECONDS + 7))
	while [ $SECONDS -lt $end ]; do has_only "$@" && sleep 0.5 || return; done
}
is_clear() { [ -z "$(critical "$1")" ]; }
write_files() { for n in $(seq "$1"); do head -c 1000000 /dev/urandom > "$(host 1)/config/$2$n"; done; }

move_to_small_disk 3
move_to_small_disk "$observer"
cluster ready 60
wait_for 10 gov transfer h1 --state "$(state 1)"

partition 3
leave_free "$observer" 0
write_files 60 file
ok 'an observer names its full disk' wait_for 20 has_only "$observer" 'disk: *the disk is full*'
cluster kill "$observer"

discard_entries 1 2
no_room="disk: h3: the disk is full*install a checkpoint*$(state 3)"
leave_free 3 50
reconnect 3
ok 'a voter has no room to receive a checkpoint' wait_for 20 has_only 3 "$no_room"
leave_free 3 100
wait_for 20 grep -q 'cannot install the received checkpoint.*free some disk space' "$DIR/3/log"
ok 'nor to install it, and no alarm blames the leader' keeps_only 3 "$no_room"
like "$(< "$(host 3)/.gov/health")" '*stale=the disk is full*' '.gov/health says so too'
rm "$(state 3)/filler"
ok 'with room, it catches up' wait_for 20 same 1 3
ok 'and the alarm clears' wait_for 10 is_clear 3
cluster kill 3
done_testing
