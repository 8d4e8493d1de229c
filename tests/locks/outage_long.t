#!/usr/bin/env bash
# L9: what the holders of locks can write after their host's session has expired.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock
cluster_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
OLD=$(host $me) NEW=$(host "$leader")
jobs=(untouched probed taken deleted)

for job in "${jobs[@]}"; do
	echo first > "$OLD/config/$job" && mkfifo "$tmp/$job.go"
	flock "$OLD/locks/$job" sh -c ': > "$1.runs"; cat "$1.go"; echo former | gov put "$2"
	    echo $? > "$1.status"' sh "$tmp/$job" "$OLD/config/$job" 2> /dev/null &
	wait_for 10 test -e "$tmp/$job.runs"
done
# A suspended daemon finds the expiry and the successor's writes in one batch.
daemon=$(cluster pid $me)
kill -STOP "$daemon"
flock "$NEW/locks/taken" gov put "$NEW/config/taken" <<< successor
flock -n "$NEW/locks/probed" true
rm "$NEW/locks/deleted"
for job in untouched deleted; do gov put "$NEW/config/$job" <<< other; done
kill -CONT "$daemon"
wait_for 10 grep -qx online "$NEW/nodes/h$me/state"
cluster ready 60

outcome() {
	: > "$tmp/$1.go"
	wait_for 10 test -s "$tmp/$1.status" && sync_host "$NEW"
	echo "$(< "$tmp/$1.status") $(< "$NEW/config/$1")"
}
is "$(outcome untouched)" '0 former' 'a service whose lock nobody has taken writes again'
is "$(outcome probed)" '0 former' 'also if somebody has probed its lock'
is "$(outcome taken)" '4 successor' "L9: but it does not overwrite a successor's file"
is "$(outcome deleted)" '4 other' 'L9: a deleted lock file counts as passed on'
done_testing
