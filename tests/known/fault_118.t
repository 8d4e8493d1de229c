#!/usr/bin/env bash
# S1: the cases in which govfsd misses a refused save, so that a chmod opens the old content.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2

# mode_after STEPS [--check]
mode_after() {
	python3 "$GOV_SRC/tests/known/chmod_after_refusal.py" "$(host 1)/config/$tap_n" \
	    "$(host 2)/config/$tap_n" "$1; a+ chmod f 644" "${2:-}" \
	    "$GOV_SRC/examples/cluster" "$DIR" restart 1
}
synced='a open 0 f wt; a write 0 -; a fsync 0'
unlocked='a open 0 f wt; a write 0 x; a flock 0 ex; a flock 0 un; a close 0'
truncated='a open 0 f wta; c save f wa 14 -'
reloaded="$synced; reload; a close 0"
appended="$truncated; a write 0 21; a close 0"
put_back="a unlink f; ${synced/wt/wct}; a close 0"
renamed='a save p wc x -; a unlink f; a rename p f'
remote='a save f wt x -; r save f wa 1 -'
text='the old content stays private'

is "$(mode_after "$synced; a close 0")" 640 "$text after a failed close"
known_fault 118 "$(mode_after "$synced")" 644 640 "$text after a failed fsync"
known_fault 118 "$(mode_after "$unlocked")" 644 640 "$text after a failed unlock"
known_fault 118 "$(mode_after "$truncated")" 644 640 "$text after a refused truncation"
known_fault 119 "$(mode_after "$reloaded")" 644 640 "$text after a reload"
known_fault 119 "$(mode_after "$appended")" 644 640 "$text after an append"
known_fault 119 "$(mode_after "$put_back")" 644 640 "$text after the file was put back"
known_fault 120 "$(mode_after "$renamed")" 644 640 "$text after a refused rename"
known_fault 121 "$(mode_after "$remote")" 644 640 "$text after another host's append"

# The workaround: close first, and stop at a failure.  Fault 119's close fails after a failed fsync.
for steps in "$synced" "$unlocked" "$truncated; a close 0" "$appended" "$renamed" "$remote"; do
	is "$(mode_after "$steps" --check)" 640 "$text if each result is checked: $steps"
done
for steps in "$reloaded" "$put_back"; do
	is "$(mode_after "$steps" --check=close)" 640 "$text if the close is checked: $steps"
done
is "$(mode_after 'a save f wt 1 -' --check)" 644 'a valid save is followed by the chmod'
done_testing
