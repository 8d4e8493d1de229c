#!/usr/bin/env bash
# S1, docs/limits.md: the cases in which a wider mode exposes the old content, and their remedy.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2

# mode_after STEPS [--check]: a chmod follows the steps, unless LAST is empty.
mode_after() {
	python3 "$GOV_SRC/tests/known/chmod_after_refusal.py" "$(host 1)/config/$tap_n" \
	    "$(host 2)/config/$tap_n" "$1${LAST-; a+ chmod f 644}" "${2:-}" \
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
text='the old content stays private' limit='the limit: a chmod exposes the old content'

is "$(mode_after "$synced; a close 0")" 640 "$text after a failed close"
is "$(mode_after "$synced")" 644 "$limit after a failed fsync"
is "$(mode_after "$unlocked")" 644 "$limit after a failed unlock"
is "$(mode_after "$truncated")" 644 "$limit after a refused truncation"
is "$(mode_after "$reloaded")" 644 "$limit after a reload"
is "$(mode_after "$appended")" 644 "$limit after an append"
is "$(mode_after "$put_back")" 644 "$limit after the file was put back"
is "$(mode_after "$renamed")" 644 "$limit after a refused rename"
is "$(mode_after "$remote")" 644 "$limit after another host's append"
yielded='a open 0 f wt; a+ chmod f 644; r save f wa 1 -; a close 0'
is "$(LAST='' mode_after "$yielded") $(< "$(host 1)/config/$tap_n/d/f")" '644 99999991' \
    "$limit if another host appends during a truncation"

# The remedy: close first, and stop at a failure.  A close also fails after a failed fsync.
for steps in "$synced" "$unlocked" "$truncated; a close 0" "$appended" "$renamed" "$remote"; do
	is "$(mode_after "$steps" --check)" 640 "$text if each result is checked: $steps"
done
for steps in "$reloaded" "$put_back"; do
	is "$(mode_after "$steps" --check=close)" 640 "$text if the close is checked: $steps"
done
is "$(mode_after 'a save f wt 1 -' --check)" 644 'a valid save is followed by the chmod'
done_testing
