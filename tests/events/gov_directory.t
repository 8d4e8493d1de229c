#!/usr/bin/env bash
# Using gov, or looking at .gov, does not make a host raise events for all later commits, and
# watchers of .gov miss none.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr inotifywait
patient_up 2
A=$(host 1) B=$(host 2)
mkdir "$A/config/elsewhere" "$A/config/used"

# Events of .gov are merged for 100 ms.  With that pause, each commit would have its own.
commit_elsewhere() {
	echo $((++n_commits)) > "$A/config/elsewhere/f" && sync_host "$B" && sleep 0.11
}
raises_no_events() {
	local before
	before=$(metric 2 govfs_news_told)
	commit_elsewhere && commit_elsewhere && commit_elsewhere &&
	    [ "$(metric 2 govfs_news_told)" = "$before" ]
}

is "$(getfattr --absolute-names --only-values -n gov.control "$B")" "$(state 2)/control" \
    "the root's attribute gov.control is the path of the socket"
gov sync "$B" > /dev/null && commit_elsewhere
is "$(gov cat --state "$(state 2)" --mount "$B" "$B/config/elsewhere/f")" 1 \
    "gov finds the daemon of a mount"
commit_elsewhere
is "$(metric 2 govfs_news_told)" 0 "gov does not make commits raise events in .gov"

# After a replayed change, the helper has its staging directory in .gov open.
exec 7< "$B/config/used"
use_helper() { mkdir "$A/config/used/$((++n_commits))" && sync_host "$B"; }
use_helper

if kernel_lacks fuse-prune; then
	skip "this kernel cannot prune"
else
	for look in "cat $B/.gov/health" "ls -l $B/.gov $B/.gov/locks/config" \
	    "cat $B/.gov/version"; do
		$look > /dev/null
		ok "events end after ${look//$B\//}" wait_for 30 raises_no_events
		use_helper
	done
	is "$(find "$B/config/used" -mindepth 1 | wc -l)" 4 "the helper still replays changes"
fi

# More commits than it takes to prune .gov three times.
watcher_hears_all() { # PATH
	local i pid heard=0
	: > "$tmp/log"
	inotifywait -m -e close_write "$1" > "$tmp/events" 2> "$tmp/log" &
	pid=$!
	wait_for 30 grep -q established "$tmp/log"
	for i in {1..6}; do
		heard=$(grep -c version "$tmp/events")
		commit_elsewhere
		wait_for 30 has_heard_more "$heard" || break
	done
	kill "$pid"
	wait "$pid" 2> /dev/null
	[ "$i" = 6 ] && has_heard_more "$heard"
}
has_heard_more() { (($(grep -c version "$tmp/events") > $1)); }

for watched in .gov .gov/version; do
	ok "a watcher of $watched hears of each commit" watcher_hears_all "$B/$watched"
	kernel_lacks fuse-prune ||
	    ok "events end after that watcher has gone" wait_for 60 raises_no_events
done

# The kernel forgets .gov and keeps the watched file.
flock "$A/locks/job" true && sync_host "$B"
: > "$tmp/log"
inotifywait -m -e close_write "$B/.gov/locks/locks/job" > "$tmp/events" 2> "$tmp/log" &
watcher=$!
wait_for 30 grep -q established "$tmp/log"
kernel_lacks fuse-prune ||
    ok "a watcher of another file needs no events for commits" wait_for 30 raises_no_events
flock "$A/locks/job" true
ok "and it hears of that file's change" wait_for 30 test -s "$tmp/events"
kill "$watcher"

# A mkdir in the root holds the root's lock until a quorum answers, or for 30 s.
begin_outage() {
	kill -STOP "$(< "$DIR/1/pid")"
	mkdir "$B/new$((++n_commits))" 2> /dev/null &
	writer=$!
	wait_for 30 grep -qs request_wait_answer "/proc/$writer/wchan"
}
end_outage() {
	kill -CONT "$(< "$DIR/1/pid")"
	wait "$writer"
	wait_for 60 commit_elsewhere
}
still_waits() { grep -qs request_wait_answer "/proc/$writer/wchan"; }

cat "$B/.gov/health" > /dev/null
kernel_lacks fuse-prune || wait_for 30 raises_no_events
begin_outage
cat "$B/.gov/health" > /dev/null
ok ".gov/health can be read while a mkdir in the root waits for a quorum" still_waits
end_outage

: > "$tmp/log"
inotifywait -m -e close_write "$B/.gov/health" > "$tmp/events" 2> "$tmp/log" &
watcher=$!
wait_for 30 grep -q established "$tmp/log"
kernel_lacks fuse-prune || wait_for 30 raises_no_events
heard=$(wc -l < "$tmp/events")
begin_outage
wait_for 60 awk -v heard="$heard" 'END { exit NR <= heard }' "$tmp/events"
ok "and its watcher hears of the outage meanwhile" still_waits
end_outage
kill "$watcher"

# The mkdir takes the root's lock between a prune and the helper's next lookup of .gov.
if ! kernel_lacks fuse-prune; then
	wait_for 30 raises_no_events
	fault 2 prune_hold 1
	cat "$B/.gov/health" > /dev/null
	wait_for 30 raises_no_events
	begin_outage
	fault 2 prune_hold 0
	cat "$B/.gov/health" > /dev/null
	ok "also if the mkdir has followed a prune at once" still_waits
	end_outage
	is "$(find "$B" -maxdepth 1 -name 'new*' | wc -l)" 3 "each mkdir succeeds after its outage"
fi
exec 7<&-
ok "the link .gov/control still leads to the socket" test -S "$B/.gov/control"
done_testing
