#!/bin/bash
# O3: who only writes a file waits for those changes of other hosts alone that may decide
# which file that is.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 2
a=$(host 1)/config b=$(host 2)/config
n=0

# late COMMAND...: on host 1; host 2 has answered a later call, and doesn't show it yet
late() {
	fault 2 replay_hold 0
	sync_host "$(host 2)"
	ls -lR "$b" > /dev/null
	fault 2 replay_hold 1
	(cd "$a" && "$@") || bail_out "this has failed: $*"
	mkdir "$b/told.$((++n))" || bail_out "host 2 takes no change"
}
race() { lag 2 && racing 2 "$@"; }
parked() { metric 2 govfs_parked_total; }
# has TEXT FILE DESCRIPTION: as host 1 finds it
has() { is "$(sync_host "$(host 1)" && cat "$a/$2")" "$1" "$3"; }

mkdir "$a"/{one,two}
for f in own other gone one/f two/f; do echo old > "$a/$f"; done
ln -s one "$a/link"

late sh -c 'echo new > other; rm gone; echo new > made; mv made moved'
before=$(parked)
echo first > "$b/own"
echo second >> "$b/own"
is "$(parked)" "$before" "to replace a content, or add to it, he doesn't wait for other files"
has $'first\nsecond' own "and it is written"

late sh -c 'echo newer > other'
echo third > "$b/own"
is "$(race cat "$b/own" "$b/other")" $'third\nnewer' "O3: who reads that finds all before it"

late ln -sfn two link
race tee "$b/link/f" <<< linked > /dev/null
has linked two/f "O3: a writer follows a link that was changed before"

late sh -c 'mv one was; mv two one'
race tee "$b/one/f" <<< moved > /dev/null
has moved one/f "O3: and finds a directory that has taken another's place"

late sh -c 'mv own own.1; echo new > own'
race tee -a "$b/own" <<< rotated > /dev/null
has $'new\nrotated' own "O3: and a log that was rotated"

# shellcheck disable=SC2016
late bash -c 'for i in {1..300}; do echo $i > other; done'
before=$(parked)
echo far > "$b/own"
ok "far ahead of the replay he waits for it" test "$(parked)" -gt "$before"

fault 2 replay_hold 0
ok "the hosts are equal" wait_for 10 same 1 2
done_testing
