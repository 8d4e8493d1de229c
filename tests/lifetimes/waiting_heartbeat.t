#!/usr/bin/env bash
# T6: a heartbeat that waits keeps its file alive, unless it is going to be rejected.
# hosts/urgent_frames_long.t has heartbeats behind large files.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr setpriv unshare
patient_up 3
leader=$(cluster leader)
follower=$((leader % 3 + 1))
other=$((follower % 3 + 1))
beats=$(host "$leader")/config/beats
accepted=(plain conditional large tight/f validator/{put,in_place} request {renamed,moved}/f)
rejected=(revision token {guard,quota,approval,refused}/f validator/invalid request_{guard,user,rev})
killed=(killed killed_request killed_rename/f)
declare -A began writers

mtime() { stat -c %.9Y "$(host "$watcher")/config/beats/$1"; }
mtimes() { for name; do echo "$name $(mtime "$name")"; done; }
have_changed() { ! mtimes "${@:2}" | grep -Fx "$1" > "$tmp/unchanged"; } # MTIMES NAME...
are_refreshed() {
	for _ in 1 2 3; do
		wait_for 2 have_changed "$(mtimes "$@")" "$@" && continue
		diag "not refreshed: $(< "$tmp/unchanged")"
		return 1
	done
}
hold_disks() { for i in "${@:2}"; do fault "$i" wal_sync_hold "$1" > /dev/null; done; }
start() { # NAME COMMAND...
	"${@:2}" <<< "$content" &> "$tmp/${1//\//_}.out" {tap_out}>&- {tap_err}>&- &
	writers[$1]=$!
}
put() { start "$1" gov put "$here/$1" "${@:2}"; }
put_by_request() { # NAME COMMAND...; without a mount, gov uses the control socket
	GOV_STATE=$(state "$writer") start "$1" unshare -m \
	    sh -c 'umount -l "$0" && exec "$@"' "$(host "$writer")" "${@:2}" "config/beats/$1"
}

test_wait() { # WHERE WRITER WATCHER HOST_WITH_HELD_DISK...
	local writer=$2 watcher=$3 content="\"longer than the quota, from $2\"" here name last rev

	here=$(host "$writer")/config/beats
	sync_host "$here"
	for name in renamed/next killed_rename/next ../spool/next refused/next; do
		echo "$content" > "$here/$name"
	done
	nok 'the validator rejects a heartbeat' gov put "$here/validator/invalid" <<< '{' 2> /dev/null
	gov put "$here/validator/put" <<< '{' 2> /dev/null
	gov put "$here/validator/put" <<< "$writer" # which ends the effect of that rejection
	rev=$(gov put --print-rev "$here/conditional" <<< "$writer")
	sync_host "$(host "$watcher")"
	for name in "${rejected[@]}"; do began[$name]=$(mtime "$name"); done

	hold_disks 1 "${@:4}"
	[ "$writer" = "$leader" ] || echo lag > "$beats/../missed"
	for name in plain tight/f validator/put {guard,quota,approval}/f killed; do put "$name"; done
	put conditional --if-rev "$rev"
	put revision --if-rev 1
	put token --token 999
	content=$(seq "$writer" 2000) put large
	content='{' put validator/invalid
	start validator/in_place dd "of=$here/validator/in_place"
	for name in request request_guard killed_request; do put_by_request "$name" gov put; done
	put_by_request request_rev gov put --if-rev 1
	put_by_request request_user setpriv --reuid 5001 --regid 5001 --clear-groups "$tmp/gov" put
	for name in renamed refused killed_rename; do start $name/f mv "$here/$name"/{next,f}; done
	start moved/f mv "$here/../spool/next" "$here/moved/f"
	if [ "$writer" != "$leader" ]; then
		start new dd "of=$here/new"
		wait_for 2 test -e "$beats/new"
		accepted+=(new)
	fi
	are_refreshed "${accepted[@]}" "${killed[@]}" || bail_out "heartbeats that wait $1"
	result 0 "T6: each heartbeat that waits $1 restarts the TTL"

	for name in "${killed[@]}"; do
		kill -9 "${writers[$name]}"
		wait "${writers[$name]}"
	done 2> /dev/null
	are_refreshed plain # their last refreshes have arrived by then
	last=$(mtimes "${killed[@]}")
	are_refreshed request
	is "$(mtimes "${killed[@]}")" "$last" 'T2: but not after its writer was killed'
	hold_disks 0 "${@:4}"
	for name in "${accepted[@]}"; do ok "$name is committed" wait "${writers[$name]}"; done
	for name in "${rejected[@]}"; do
		nok "$name is rejected" wait "${writers[$name]}"
		is "$(mtime "$name")" "${began[$name]}" 'T6: and has not restarted the TTL'
	done
	like "$(< "$tmp/request_user.out")" '*beats/request_user*' "the other user's request arrived"
}

install "$GOV" "$tmp/gov" # the build directory may be closed to other users
mkdir "$beats" "$beats/../spool"
setfattr -n gov.lifetime -v ttl=1h "$beats"
mkdir "$beats"/{guard,quota,tight,approval,validator,renamed,moved,killed_rename,refused}
for name in "${accepted[@]}" "${rejected[@]}" "${killed[@]}"; do echo 0 > "$beats/$name"; done
for name in guard request_guard refused/f; do setfattr -n gov.guard -v locks/job "$beats/$name"; done
gov quota "$beats/quota" --bytes 10 > /dev/null
gov quota "$beats/tight" --bytes 100 > /dev/null
setfattr -n gov.approve -v 2 "$beats/approval"
setfattr -n gov.check -v '*: json' "$beats/validator"

# The validator never answers, and the writer gives up and tries again.
watcher=$leader content=1
mkdir -p "$DIR/$leader/checks" "$beats/hung"
printf '#!/bin/sh\nexec sleep 600\n' | install /dev/stdin "$DIR/$leader/checks/hang"
for name in hung/f ../spool/{first,second}; do echo 0 > "$beats/$name"; done
setfattr -n gov.check -v '*: hang' "$beats/hung"
last=$(mtimes hung/f)
start first mv "$beats/../spool/first" "$beats/hung/f"
ok 'T6: a rename that waits for its validator restarts the TTL' \
    wait_for 2 have_changed "$last" hung/f
{ kill -9 "${writers[first]}" && wait "${writers[first]}"; } 2> /dev/null
sync_host "$(host "$leader")"
hold_disks 1 $follower $other
start plain gov put "$beats/plain"
are_refreshed plain
last=$(mtime hung/f)
start second mv "$beats/../spool/second" "$beats/hung/f"
start large gov put "$beats/large"
are_refreshed large
is "$? $(mtime hung/f)" "0 $last" 'T6: but not after a validation that was abandoned'
{ kill -9 "${writers[second]}" && hold_disks 0 $follower $other && wait; } 2> /dev/null

test_wait 'for its commit' "$leader" $other $follower $other
test_wait 'on a lagging host' $follower "$leader" $follower
done_testing
