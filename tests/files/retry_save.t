#!/usr/bin/env bash
# F11: undoing a failed save never takes a later save with it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
patient_up 2
A=$(host 1)/config/app B=$(host 2)/config/app
mkdir "$A" && cd "$A" || exit
wait_for 5 setfattr -n gov.deliver -v write . # needs feature level 10
setfattr -n gov.check -v '*.json: json' .
save() { python3 "$GOV_SRC/tests/files/retry_save.py" "$@"; }
everywhere() { cat "$1" && sync_host "$B" && cat "$B/$1"; }

# The process that removes a name from the kernel is late, first briefly, then by more than an
# open(2) waits.
helper=$(pgrep -P "$(cluster pid 1)" -f replay)
for seconds in 0.3 3; do
	kill -STOP "$helper"
	save killed O_TRUNC "new$seconds" 2> /dev/null
	(sleep $seconds && kill -CONT "$helper") &
	echo good > "new$seconds"
	wait $!
	sync_host "$A"
	is "$(everywhere "new$seconds" | xargs)" "good good" \
	    "F11: a save after a killed one is kept, if its name stays for $seconds s"
done

for other in "$A" "$B"; do
	is "$(save overlapping "$A/shared.json" "$other/shared.json" '[2]')" "Stale file handle" \
	    "F11: a writer whose file is removed by the undo of another save is told so"
	like "$(gov why "$other/shared.json")" "*failed save*" "and gov why has the cause"
done
# Host 2 lags, so its kernel still has the file at the close.
is "$(save overlapping "$A/shared.json" "$B/shared.json" '' "$(state 2)")" "Stale file handle" \
    "F11: so is a writer that has only truncated it"

is "$(set -o pipefail; save concurrent "${SEED:-1}" 200 2>&1 | head -n 3)" "" \
    "F11, F12: rejected saves disturb neither a valid one nor a reader"
is "$(save random "${SEED:-1}" 400 2>&1)" "" "F11: random saves leave the last one that succeeded"

cd /
ok "all hosts have the same digest" wait_for 10 same 1 2
done_testing
