#!/usr/bin/env bash
# T6: a heartbeat that waits keeps its file alive, unless it is going to be rejected.
# hosts/urgent_frames_long.t has heartbeats behind large files.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr
patient_up 3
leader=$(cluster leader)
follower=$((leader % 3 + 1))
other=$((follower % 3 + 1))
beats=$(host "$leader")/config/beats
rejected=(revision token {guard,quota,approval,validator}/f)
declare -A began writers

mtime() { stat -c %.9Y "$(host "$watcher")/config/beats/$1"; }
has_changed() { [ "$(mtime "$1")" != "$2" ]; } # NAME MTIME
is_refreshed() { for _ in 1 2 3; do wait_for 2 has_changed "$1" "$(mtime "$1")" || return; done; }
hold_disks() { for i in "${@:2}"; do fault "$i" wal_sync_hold "$1" > /dev/null; done; }
put() { # I NAME [OPTION...]
	gov put "$(host "$1")/config/beats/$2" "${@:3}" <<< "longer than the quota, from $1" \
	    &> /dev/null {tap_out}>&- {tap_err}>&- &
	writers[$2]=$!
}

test_wait() { # WHERE WRITER WATCHER HOST_WITH_HELD_DISK...
	local watcher=$3 name last
	sync_host "$(host "$watcher")"
	for name in "${rejected[@]}"; do began[$name]=$(mtime "$name"); done
	hold_disks 1 "${@:4}"
	[ "$2" = "$leader" ] || echo lag > "$beats/../missed"
	put "$2" revision --if-rev 1
	put "$2" token --token 999
	for name in "${rejected[@]:2}" plain killed; do put "$2" "$name"; done
	ok "T6: a heartbeat that waits $1 restarts the TTL" is_refreshed plain
	kill -9 "${writers[killed]}"
	wait "${writers[killed]}" 2> /dev/null
	is_refreshed plain # its last refresh has arrived by then
	last=$(mtime killed)
	is_refreshed plain
	is "$(mtime killed)" "$last" 'T2: but not after its writer was killed'
	hold_disks 0 "${@:4}"
	ok 'the heartbeat is committed' wait "${writers[plain]}"
	for name in "${rejected[@]}"; do
		nok "$name is rejected" wait "${writers[$name]}"
		is "$(mtime "$name")" "${began[$name]}" 'T6: and has not restarted the TTL'
	done
}

mkdir "$beats"
setfattr -n gov.lifetime -v ttl=1h "$beats"
mkdir "$beats"/{guard,quota,approval,validator}
for name in "${rejected[@]}" plain killed; do echo 0 > "$beats/$name"; done
setfattr -n gov.guard -v locks/job "$beats/guard"
gov quota "$beats/quota" --bytes 10 > /dev/null
setfattr -n gov.approve -v 2 "$beats/approval"
setfattr -n gov.check -v '*: json' "$beats/validator"
sync_host "$(host $follower)"

test_wait 'for its commit' "$leader" $other $follower $other
test_wait 'in the open of gov put' $follower "$leader" $follower
done_testing
