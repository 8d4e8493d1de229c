#!/usr/bin/env bash
# Confirming a teammate's change and erasing history need the authority to make a change.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
user() { quiet as 4701 4701 ./gov "$@"; }
has() { cat "$mount/.gov/rev/$1/config/${d##*/}/$2" &> /dev/null; }
erasures() { gov log members --mount "$mount" | matching 'erased history'; }

for obstacle in approve window freeze none; do
	fresh "$obstacle" 777
	for name in kept deleted; do
		old=$(as 4701 4701 ./gov put --print-rev "$d/$name" <<< secret)
		user put "$d/$name" <<< new
	done
	rm "$d/deleted"
	install -m 666 /dev/null "$d/f"
	timed=$(gov put --print-rev --confirm 1h "$d/f" <<< open 2> /dev/null)
	case $obstacle in
	approve) gov attr "$d" gov.approve 1 ;;
	window) gov attr "$d" gov.freeze '2001-01-01 - 2099-01-01' ;;
	freeze) quiet gov freeze -m INC-8 "$d" ;;
	none)
		ok "H6: without a rule, a teammate confirms" user confirm --mount "$d" --rev "$timed"
		ok "and an owner erases" user forget "$d/deleted"
		like "$(erasures)" '*uid 4701 has erased history*/config/none/deleted *' "which is logged"
		break
		;;
	esac
	exits 1 "H6: $obstacle: a teammate cannot confirm" user confirm --mount "$d" --rev "$timed"
	exits 1 "nor undo" user confirm --mount "$d" --undo --rev "$timed"
	exits 1 "an owner cannot erase a file's history" user forget "$d/kept"
	exits 1 "nor that of a deleted file" user forget "$d/deleted"
	ok "which stays" has "$old" deleted
	ok "S4: root can erase it" quiet gov forget -m INC-9 "$d/deleted"
	nok "and it is gone" has "$old" deleted
	like "$(erasures)" "*root has erased history*/config/$obstacle/deleted: INC-9*" "and logged"
	ok "root can confirm" quiet gov confirm --mount "$d" --rev "$timed"
done

fresh own
chown 4701 "$d"
user put "$d/f" <<< secret
user put "$d/f" <<< new
gov attr "$d" gov.approve 1
exits 1 "the directory's owner is bound too" user forget "$d/f"
ok "but can break the glass" user forget --break-glass -m leak "$d/f"

fresh sed
gov attr "$d" gov.check '*.json: json'
first=$(gov put --print-rev "$d/db.json" <<< '"hunter2"')
other=$(gov put --print-rev "$d/other" <<< one)
sed -i s/one/two/ "$d/other"
edited=$(rev 1)
sed -i s/two/three/ "$d/other"
brief=$(gov put --print-rev "$d/brief" <<< brief) && rm "$d/brief"
nok "a validator rejects sed -i" quiet sed -i 's/$/,/' "$d/db.json"
gov put "$d/db.json" <<< '"new"'
copies() {
	for ((r = first; r <= $(rev 1); r++)); do cat "$mount/.gov/rev/$r/config/sed"/*; done 2>&1 |
	    matching -c 'hunter2.,'
}
ok "history has its temporary file" test "$(copies)" -gt 0
quiet gov forget "$d/db.json"
is "$(copies)" 0 "S4: gov forget erases that file"
ok "other files keep their history" eval "has $other other && has $edited other && has $brief brief"

fresh script
first=$(gov put --print-rev "$d/db" <<< hunter2)
for temp in "$d/db.tmp" "$(mktemp -p "$d")"; do
	echo hunter2 > "$temp" && rm "$temp"
	temps+=("$(($(rev 1) - 1)) ${temp##*/}")
done
undone=$(gov put --print-rev -m undone "$d/.undone" <<< 1) && quiet gov restore --to "$first" "$d"
removed=$(gov put --print-rev "$d/mongodb" <<< 1) && gov rm "$d/mongodb"
perl -e 'for (@ARGV) { open F, ">", $_; print F 1; close F } rename $ARGV[1], $ARGV[0]' \
    "$d/db-pool" "$d/next"
replaced=$(($(rev 1) - 1))
quiet gov forget "$d/db"
for temp in "${temps[@]}"; do
	nok "S4: gov forget erases a script's ${temp#* }" has "${temp% *}" "${temp#* }"
done
ok "a neighbor that was rolled back keeps its history" has "$undone" .undone
ok "so does one that gov rm deleted" has "$removed" mongodb
ok "and one that was replaced" has "$replaced" db-pool
done_testing
