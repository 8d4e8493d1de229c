#!/usr/bin/env bash
# All that goes wrong with a store (tests/s3.py).  Who writes feels none of it.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
store_has plain region=eu-north-1 skew=4000 page=3
patient_up 3
URL=$(url one)
c=$(host 1)/config
ships one 1 2 3
ok "a store without conditional puts, in another region, whose clock is an hour apart" archived 1
new_host 4 --follow "$URL" || bail_out "$(cat "$tmp/init.out")"

n=0
writes() {
	local began
	began=$(pace_ms)
	n=$((n + 1))
	echo "$n" | dd of="$c/f" status=none &&
	    { ! has_deadlines || [ $(($(pace_ms) - began)) -lt 1000 ]; }
}
gets_there() { writes && archived 1 && wait_for 3 grep -qx "$n" "$(host 4)/config/f"; }
# whole HAS_GAPS
whole() {
	gov backup --verify --json "$URL" > "$tmp/verified" 2> "$tmp/said"
	[ "$(jq -c '[.whole, .gaps > 0]' "$tmp/verified")" = "[true,$1]" ] ||
	    ! diag "$(cat "$tmp/said" "$tmp/verified")"
}
trees() { find "$(objects one)/tree" -type f | wc -l; }
more_trees() { [ "$(trees)" -gt "$1" ]; }
new_tree() {
	local before
	before=$(trees)
	writes && archived 1 && checkpoints 1 2 3 && wait_for 3 more_trees "$before"
}
archiver() { pgrep -P "$(cluster pid "$1")" govfs-archive; }

for fault in throttled cut slow=0.3; do
	store_has "$fault"
	ok "A7: $fault: changes get through all the same" gets_there
done
cluster kill 4
rm -r "$(state 4)/store"
store_has listing=1.5
cluster start 4 2> /dev/null &
has_tree() { writes; [ -e "$(host 4)/config/f" ]; }
wait_for 3 has_tree
wait $!
store_has
ok "a mirror whose list is newer than its head goes on" gets_there
store_has lists=3600
writes
archived 1
ok "A7: lists that lag: the newest is restored all the same" restores "$URL" 1

writes_until() { writes || echo slow >> "$tmp/felt"; alarmed "$@"; }
for fault in 'forbidden:403 AccessDenied.*credentials' 'full:507.*free space' 'hang:archive-late'; do
	store_has "${fault%%:*}"
	ok "A7: ${fault%%:*}: there is an alarm, with the cause" \
	    wait_for 3 writes_until "$(shipper 1)" "${fault#*:}"
	store_has
	ok "... and it goes on by itself" gets_there
done
nok "A7: who writes has felt none of it" test -e "$tmp/felt"
ok "... the alarm is gone" wait_for 3 calm 1

# ---- two who ship ----

was=$(shipper 1)
stopped=$(archiver "$was")
kill -STOP "$stopped"
other=$((was % 3 + 1))
writes
archived $other "$(rev 1)"
writes
kill -CONT "$stopped"
one_ships() { writes && [ "$(shipper 1)$(shipper 2)" = "$(shipper 3)$(shipper 3)" ]; }
ok "A7: one who was stopped while another took over, and goes on, gives way" wait_for 3 one_ships
kill -KILL "$(archiver "$(shipper 1)")"
ok "one that is killed is started again" gets_there
ok "A2: after all that no moment is missing" whole false

# ---- parts ----

store_has parts
head -c 17M /dev/urandom | split -b 512K - "$c/large."
ok "A7: an upload that loses a part, and whose end fails, is made again" new_tree
store_has
is "$(ls "$tmp/s3/uploads")" "" "... and leaves no parts behind"
ok "... and is whole" whole false
rm "$c"/large.*

# ---- what has rotted there ----

gets_there
newest() { find "$(objects one)/$1" -type f | sort | tail -n 1; }
tree=$(newest tree)
cp "$tree" "$tmp/saved"
truncate -s -262161 "$tree"
ok "A7: a checkpoint that is cut: an older one leads to the same" restores "$URL" 1
like "$(gov backup --verify --state "$(state 1)" "$URL" 2>&1)" "*is corrupt or truncated*, damaged" \
    "... gov backup --verify finds it"
ok "... and there is an alarm" wait_for 1 alarmed 1 archive-damaged
cp "$tmp/saved" "$tree"
ok "as the timer tries it" "$GOV_BUILD/govfs-archive" -c "$DIR/1/govfs.conf" verify > /dev/null
ok "... which ends the alarm, once it is whole" wait_for 1 calm 1

kill -STOP "$(archiver 1)" "$(archiver 2)" "$(archiver 3)"
rm "$(objects one)/owner"
ok "A7: without its owner, which a rule of the store's takes first, it is restored" restores "$URL" 1
rm "$(objects one)/head"
writes
kill -CONT "$(archiver 1)" "$(archiver 2)" "$(archiver 3)"
ok "... and without its head, too, it goes on" gets_there
ok "... where it was" whole false

cluster kill 4
before=$(rev 1)
writes
archived 1
lost=$(newest log)
writes
archived 1
rm "$lost"
exits 3 "A7: a segment that is lost is never passed over" fetched "$URL"
like "$(cat "$tmp/fetched.err")" "*missing or corrupt; --to * restores that*" "... it is said"
touch "$lost.gap"
exits 1 "A3: ... and a gap that no host has sealed doesn't excuse it" \
    gov backup --verify "$URL" &> /dev/null
rm "$lost.gap"
ok "... and what came before it is there" restores "$URL" 1 "$before"
cluster start 4
ok "... a mirror waits, and says so" wait_for 3 alarmed 4 'waits for the next checkpoint'
new_tree
ok "... and goes on with the next checkpoint" gets_there

# ---- longer than the log ----

new_host 5
ships gap 5
URL=$(url gap)
c=$(host 5)/config
archived 5
store_has full=/log/
writes
checkpoints 5
wait_for 3 eval "status 5 .archive.trouble | grep -q 507"
ok "A3: a checkpoint doesn't overtake the entries, which would look like damage" whole false
store_has
archived 5
store_has forbidden
wait_for 3 eval "status 5 .archive.trouble | grep -q 403"
for round in 1 2 3; do
	for i in $(seq 20); do
		head -c 1M /dev/zero | tr '\0' "$round" > "$c/filler$i"
	done
	gov checkpoint --state "$(state 5)" > /dev/null
done
ok "A7: what waits is on the disk, not in memory" \
    test "$(awk '/^VmHWM/ { print $2 }' "/proc/$(archiver 5)/status")" -lt 65536
store_has
ok "when the log has lost what waited, it goes on with a checkpoint" archived 5
ok "... which has all" restores "$URL" 5
ok "... and the gap is known for one" whole true
exits 3 "... verification does not report success" gov backup --verify "$URL" &> /dev/null
ok "... and there is an alarm" wait_for 3 alarmed 5 '^archive-gap'

# ---- what it mends by itself ----

new_host 7
KEEP=2s ships mends 7
archived 7
echo lost > "$(host 7)/config/f"
archived 7
mkdir "$tmp/s3/uploads/left"
printf mends/tree/0 > "$tmp/s3/uploads/left/key"
rm "$(objects mends)"/log/*
mended() { fetched "$(url mends)" && grep -q lost "$tmp/fetched/config/f"; }
ok "A7: where entries are lost, it ships a checkpoint unasked" wait_for 3 mended
ok "parts that a dead shipper has left are removed" wait_for 3 test ! -e "$tmp/s3/uploads/left"

cp "$DIR/5/govfs.conf" "$tmp/conf"
sed -i "s|^url = .*|url = file://$c|" "$DIR/5/govfs.conf"
cluster restart 5
ok "the tree itself is no place for its archive" wait_for 1 eval "status 5 .archive | grep -q elsewhere"
cp "$tmp/conf" "$DIR/5/govfs.conf"

# ---- a cluster that was made anew, with its old id ----

id=$(sed -n 's/^cluster = //p' "$(state 5)/identity")
cluster kill 5
new_host 6 --cluster "$id"
for i in $(seq 200); do
	echo "$i" > "$(host 6)/config/other"
done
ships gap 6
ok "A4: it is told that the archive isn't its own" wait_for 3 alarmed 6 'recreated'
fetched "$URL"
ok "A4: ... and adds nothing to it" test -e "$tmp/fetched/config/filler1" -a ! -e \
    "$tmp/fetched/config/other"

done_testing
