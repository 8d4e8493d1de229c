#!/usr/bin/env bash
# A reload ends although the other hosts commit faster than this host applies.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3
cluster add observer > /dev/null

# falls_behind I FIRST-REVISION: the time of a slice depends on the processor, so commands get
# more slices with each commit, until that host has a backlog.
falls_behind() {
	fault "$1" apply_slices $((8000 + 200 * ($(rev 1) - $2)))
	(($(rev 1) > $(rev "$1") + 2))
}
write_steadily() {
	exec python3 -c 'import sys, time
while True:
    with open(sys.argv[1], "w") as f: f.write(str(time.time()))
    time.sleep(0.03)' "$(host 1)/config/f"
}

for slow in 3 4; do
	wait_for 10 gov transfer h1 --state "$(state 1)"
	write_steadily &
	wait_for 10 falls_behind $slow "$(rev 1)"
	ok "O9: host $slow reloads under a steady stream of slow commands" cluster restart $slow
	kill $!
	ok "and catches up" wait_for 10 same 1 $slow
done

# These backlogs never end, so neither do the reloads.
is_reloading() { (($(grep -c 'handing the mount over' "$DIR/$1/log") > $2)); }
write_once() { dd of="$(host 1)/config/f" status=none <<< "$EPOCHREALTIME"; }
wait_for 10 gov transfer h1 --state "$(state 1)"
for slow in 2 3; do fault $slow apply_slices -1; done
write_once
for slow in 2 3; do
	reloads=$(grep -c 'handing the mount over' "$DIR/$slow/log")
	kill -HUP "$(cluster pid $slow)"
	wait_for 10 is_reloading $slow "$reloads"
done
HABIT_SECONDS=2 ok "O9: writes commit while two of three voters await their backlogs" \
    habit write_once
for slow in 2 3; do cluster kill $slow; done
omits 'was not renewed' 0 "L4: no session has ended" cat "$DIR"/?/log
done_testing
