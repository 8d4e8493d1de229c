#!/usr/bin/env bash
# What runs for long uses no more than what runs for a short time: memory, disk,
# threads, descriptors, and time for each operation; see long.py.
#
#   long.t [ROW N]...    N times each; `make long` has the sizes of a year
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3
[ $# != 0 ] || set -- hosts 1000 write 2000 replace 300 files 300 names 300 \
    handles 1000 watches 300 beats 3000

# Each watch counts, of all that root has.
watches=/proc/sys/fs/inotify/max_user_watches
had=$(cat $watches)
if [[ " $* " =~ \ watches\ ([0-9]+) ]] && ((had < BASH_REMATCH[1] + 10000)); then
	echo $((BASH_REMATCH[1] + 10000)) > $watches 2> /dev/null ||
	    skip_all "$watches is $had, and can't be raised"
	restore() { local status=$?; echo "$had" > $watches; return "$status"; }
	trap 'restore; tap_cleanup' EXIT
fi
patient_up 3
run_actors long/long.py "$@"
done_testing
