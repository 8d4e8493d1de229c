#!/usr/bin/env bash
# S1: a chmod fails after a refused overwrite only if a close has reported that overwrite.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1

# mode_after STEPS.  It fails unless a step has reported the refusal, which the workaround needs.
mode_after() {
	python3 "$GOV_SRC/tests/known/chmod_after_refusal.py" "$(host 1)/config/$tap_n" "$1" \
	    "$GOV_SRC/examples/cluster" "$DIR" restart 1
}
synced='a open 0 f wt; a write 0 -; a fsync 0'
unlocked='a open 0 f wt; a write 0 x; a flock 0 ex; a flock 0 un'
appended='a open 0 f wta; c save f wa 14 -; a write 0 21'
text='the old content stays private'

is "$(mode_after "$synced; a close 0")" 640 "$text after a failed close"
known_fault 118 "$(mode_after "$synced")" 644 640 "$text after a failed fsync"
known_fault 118 "$(mode_after "$unlocked; a close 0")" 644 640 "$text after a failed unlock"
known_fault 119 "$(mode_after "$synced; reload; a close 0")" 644 640 "$text after a reload"
known_fault 119 "$(mode_after "$appended; a close 0")" 644 640 "$text after an append"
known_fault 119 "$(mode_after "a unlink f; ${synced/wt/wct}; a close 0")" 644 640 \
    "$text after the file was put back"
done_testing
