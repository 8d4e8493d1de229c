#!/usr/bin/env bash
# A cluster of the last release lives for eleven years, past January 2038, with a lock held.
# On days 91, 730 and 4,040, one voter is upgraded, and the operator does the usual work.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/long/aged.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need cc flock jq openssl python3 setfattr
need_release
use_shifted_clock
STORE='file'
store_up

# A reload starts the program that has the daemon's path by then.
install_programs() { # DIRECTORY HOST
	mkdir -p "$tmp/bin$2"
	cp --remove-destination "$1"/{govfsd,govfs-archive,govfs-check} "$tmp/bin$2"
}
for i in 1 2 3; do install_programs "$release" $i; done
# shellcheck disable=SC2016
printf '#!/bin/sh\nexec "%s/bin$(basename "${2%%/*}")/govfsd" "$@"\n' "$tmp" |
    install /dev/stdin "$tmp/govfsd"
GOVFSD=$tmp/govfsd patient_up 3
URL=$(url days)
ships days 1 2 3
A=$(host 1)/config
echo first > "$A/quiet"
hold_lock

writes_file() { echo "$1" > "$A/frozen/f"; } 2> /dev/null
backup_has() { tar -xOf "$tmp/backup.tar" --wildcards '*config/f' 2> /dev/null | grep -qx "$1"; }
mkdir "$A/frozen" "$A/beats"
setfattr -n gov.lifetime -v ttl=1s "$A/beats"

day=0 i=0
for next in 91 730 4040; do
	echo replaced > "$A/f"
	expiring_rev=$(rev 1)
	echo current > "$A/f"
	live $((next - day))
	day=$next i=$((i + 1))

	install_programs "$GOV_BUILD" $i
	cluster restart $i
	ok "day $day, O9: host $i is upgraded" cmp "$GOVFSD" "/proc/$(cluster pid $i)/exe"
	[ $i != 3 ] || ok "day $day: the feature level rises" wait_for 5 uses_newest_level 1
	ok "day $day, H4: old history has expired" wait_for 10 has_forgotten "$expiring_rev"

	moment=$(save_and_print_time "$A/f" "good $day")
	echo bad > "$A/f"
	age=$(($(date +%s) - $(stat -c %Y "$A/f")))
	ok "day $day, F7: a file has the present date" test "${age#-}" -lt 600
	archived 1
	ok "day $day, A8: the archive is restored to a time" fetched "$URL" "$moment"
	is "$(cat "$tmp/fetched/config/f")" "good $day" "day $day: and has the content of that time"
	ok "day $day, H3: gov restore accepts a time" gov restore --to "$moment" "$A/f" &> /dev/null
	ok "day $day: and brings back the content of that time" has 2 f "good $day"
	ok "day $day: a backup is made" \
	    gov backup --state "$(state 1)" "$tmp/backup.tar" > /dev/null
	ok "day $day: and is intact" gov backup --verify "$tmp/backup.tar" > /dev/null
	ok "day $day: and current" backup_has "good $day"

	gov freeze -m test --until 1h "$A/frozen" > /dev/null
	nok "day $day, F9: a freeze of an hour refuses a write" writes_file early
	shift_clock 3601
	ok "day $day, F9: and ends after that hour" wait_for 5 writes_file "$day"
	echo alive > "$A/beats/service"
	ok "day $day, T2: a TTL file expires" wait_for 5 test ! -e "$A/beats/service"

	new=$(cluster add observer)
	ok "day $day: a new host joins, and has the file of day 0" has "$new" quiet first
	cluster restart 1
	ok "day $day, L1, T3: the lock and the ephemeral file of day 0 remain" keeps_lock "$new"
	ok "day $day, O2: all hosts have the same digest" wait_for 10 same 1 2 3 "$new"
	cluster remove "$new"
done
ok "the dates have crossed 2^31" test "$(stat -c %Y "$A/f")" -gt $((1 << 31))
ok "L3: the lock passes on when its holder ends" passes_lock 2
done_testing
