#!/usr/bin/env bash
# F6, F14: a seeded sample of three calls and programs on two hosts, compared with a local disk.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr git rsync tar
patient_up 3
choose_hosts
fault $me parking_hold 1 # no lag reaches F14's limit
for mode in at-once replay disk; do
	mkdir "$tmp/$mode" "$there/config/$mode"
	read -r exact stale limit foreign wrong < <(python3 "$GOV_SRC/tests/files/triples.py" $mode \
	    "${TRIPLES:-12}" "$tmp/$mode" {"$there","$here"}/config/$mode "$(state $me)")
	is "$foreign" 0 "F14: $mode: no step gives ESTALE, EIO or EBUSY"
	is "$wrong" 0 "F6, F14: $mode: none is wrong; $exact exact, $stale stale, $limit within the limit"
done
ok 'all hosts end in the same state' wait_for 10 same 1 2 3
done_testing
