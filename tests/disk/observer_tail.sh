# observer_tail.sh: one voter and one observer, for tests of the tail file.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154

pair_up() {
	CLUSTER_CONF='write_timeout_ms = 30000' cluster_up 1
	cluster add observer > /dev/null || bail_out "no observer joins"
	# A start without a quorum waits for this long.
	sed -i 's/^write_timeout_ms.*/write_timeout_ms = 1500/' "$DIR/2/govfs.conf"
	tail_file=$(state 2)/checkpoints/tail
}

# The content, or the error.
shown() { head -n 1 "$(host 2)/config/policy" 2>&1 | sed 's/.*: //'; }
shows() { [ "$(shown)" = "$1" ]; }
change() { echo "$1" | gov put "$(host 1)/config/policy" > /dev/null && wait_for 10 shows "$1"; }
append() { change "$1" && wait_for 10 grep -qa "$1" "$tail_file"; }
checkpoint() { gov checkpoint --state "$(state 2)" > /dev/null; }
# Afterwards no other checkpoint is due, so the next changes are only in the tail file.
settle() { change "settled-$RANDOM" && checkpoint; }
has_recorded() { [ "$(cat "$(state 2)/served")" -ge "$1" ]; }

# A new boot does not trust the local database.
distrust() { rm -f "$(state 2)/store/stamp"; }
save_state() { rm -rf "$tmp/saved" && cp -a "$(state 2)" "$tmp/saved"; }
restore_state() {
	cluster kill 2 2> /dev/null
	find "$(state 2)" -mindepth 1 -delete && cp -a "$tmp/saved/." "$(state 2)" && distrust
}
