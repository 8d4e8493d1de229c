#!/usr/bin/env bash
# Each row of the table of timeouts in docs/install.md works, with three voters and an observer in
# four regions.  The times are printed as a row of the guide's second table; none fails the test.
#
#   distance_long.t [RTT_MS...]     default: all rows
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need inotifywait flock
wan_up a b c d
leader=1 follower=2 observer=4 samples=5

# shellcheck disable=SC2016
print_rows() { # RTT HEARTBEAT ELECTION WRITE_TIMEOUT SESSION_TTL
	sed -n '/^| RTT | `heartbeat_ms`/,/^$/p' "$GOV_SRC/docs/install.md" | tr -d '|' |
	    awk '$2 == "ms" { print $1, $3, $4, $5, $6 }'
}

# measure DESCRIPTION N COMMAND...: all N runs succeed.  Appends their median time to $figures.
measure() {
	local times=() status=0 began n
	for n in $(seq "$2"); do
		began=$(now_ms)
		"${@:3}" "$n" || status=$?
		times+=($(($(now_ms) - began)))
	done
	result "$status" "$rtt ms: $1"
	figures+=$(printf '%s\n' "${times[@]}" | sort -n |
	    awk -v middle=$((($2 + 1) / 2)) 'NR == middle { printf " %.2f |", $1 / 1000 }')
}

join_observer() {
	mkdir -p "$(host "$observer")"
	"$GOV" join "$token" -c "$DIR/$observer/govfs.conf" --state "$(state "$observer")" \
	    --name h"$observer" --listen 10.7.7."$observer":7440 > /dev/null &&
	    cluster start "$observer" && wait_for 12 grep -qx 0 "$(host "$observer")/config/f"
}
save() { echo "$rtt $1 $2" | dd of="$(host "$1")/config/f" conv=fsync status=none; }
lock_and_unlock() { flock -n "$lock_fd" && flock -u "$lock_fd"; }
beat() { echo up > "$(host $observer)/status/web/instance"; }
save_and_watch() {
	echo "$1" > "$(host "$leader")/config/watched/$1" &
	wait_for 6 grep -qx "$1" "$tmp/events" && wait $!
}
save_large() { dd if="$tmp/large" of="$(host "$observer")/config/large" bs=1M conv=fsync status=none; }
put_on_follower() { gov put "$(host "$follower")/config/after" <<< failover > /dev/null; }
fail_over() { wan_link "$leader" down && wait_for 12 put_on_follower; }

# A TTL file that is refreshed four times per TTL never disappears.
keeps_beating() { # TTL_MS
	local inode end=$(($(now_ms) + 2 * $1))
	inode=$(stat -c %i "$(host "$leader")/status/web/instance") || return
	while [ "$(now_ms)" -lt "$end" ]; do
		beat && sleep "$(($1 / 4))e-3" || return
	done
	[ "$(stat -c %i "$(host "$leader")/status/web/instance")" = "$inode" ]
}

test_heartbeat() { # TTL_MS
	mkdir "$(host $observer)/status/web"
	gov ttl "$(host $observer)/status/web" "$1ms" > /dev/null
	beat && wait_for 6 test -e "$(host $leader)/status/web/instance"
	measure 'an observer writes heartbeats' $samples beat
	ok "$rtt ms: they keep its TTL file" keeps_beating "$1"
	ok "$rtt ms: which expires without them" \
	    wait_for 12 test ! -e "$(host $leader)/status/web/instance"
}

test_watch() {
	local watcher
	mkdir "$(host $observer)/config/watched"
	: > "$tmp/events"
	inotifywait -m -e create --format %f "$(host $observer)/config/watched" \
	    &> "$tmp/events" {tap_out}>&- {tap_err}>&- &
	watcher=$!
	wait_for 5 grep -q established "$tmp/events"
	tap_eager=1 measure "a watcher on the observer sees the leader's files" $samples save_and_watch
	kill $watcher
}

invite() { token=$(gov invite --role observer --state "$(state "$leader")"); }
has_lost_no_session() { ! grep -E 'session: .*(not renewed|expired|ended by)' "$DIR"/[234]/log; }

test_row() { # RTT HEARTBEAT ELECTION WRITE_TIMEOUT SESSION_TTL
	local rtt=$1 figures='' lock_fd
	wan "$rtt"
	CLUSTER_CONF=$(printf '%s = %s\n' heartbeat_ms "$2" election_ms "$3" write_timeout_ms "$4" \
	    session_ttl_ms "$5") cluster_up 3
	make_leader $leader
	echo 0 > "$(host $leader)/config/f"
	wait_for 12 invite

	measure 'an observer joins and serves the tree' 1 join_observer
	[ "$tap_failed" = 0 ] || done_testing
	hold_lock $observer
	measure 'a follower saves' $samples save $follower
	measure 'an observer saves' $samples save $observer
	exec {lock_fd}> "$(host $follower)/locks/job"
	measure 'a follower locks and unlocks' $samples lock_and_unlock
	exec {lock_fd}>&-
	test_heartbeat $((4 * $3))
	test_watch
	head -c 1M /dev/urandom > "$tmp/large"
	measure 'an observer saves 1 MiB' 1 save_large
	ok "$rtt ms: and a voter has it" wait_for 6 cmp -s "$tmp/large" "$(host 3)/config/large"
	ok "$rtt ms: the leader has not changed" leads $leader
	measure "writes resume after the loss of the leader's region" 1 fail_over
	ok "$rtt ms: also on the observer" wait_for 12 save $observer last
	ok "$rtt ms: which still holds its lock" locks_are_held $observer
	ok "$rtt ms: no remaining host has lost its session" has_lost_no_session
	diag "| $rtt ms |$figures load $(cut -d ' ' -f 1 /proc/loadavg)"

	[ "$tap_failed" = 0 ] || done_testing
	wan_link $leader up
	wan 0
	kill "${lock_holders[$observer]}"
	wait "${lock_holders[$observer]}"
	cluster down
	rm -rf --one-file-system "$DIR"
}

mapfile -t rows < <(print_rows)
ok 'the guide has a table' test "${#rows[@]}" -ge 4
for row in "${rows[@]}"; do
	# shellcheck disable=SC2086
	[[ $# != 0 && " $* " != *" ${row%% *} "* ]] || test_row $row
done
done_testing
