#!/usr/bin/env bash
# O1: a host that has lost its disk comes back under its old id, while another
# one is gone, too: nothing that was acknowledged is lost, and it votes again when
# it has caught up.  A new cluster begins with the host that it was made on and a
# majority, or when all are there.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

# As who has a new disk does it: what made the host, once more.
lose_disk() {
	rm -rf "$(state "$1")"
	"$GOV" init -c "$DIR/$1/govfs.conf" --state "$(state "$1")" \
	    > /dev/null 2>&1 || bail_out "host $1 can't be made again"
}
# And says so to the others: accept LOST AT
accept() {
	gov member accept "h$1" "$(sed -n 's/^public = //p' "$(state "$1")/key")" \
	    --state "$(state "$2")"
}
# Without waiting for a tree: there is none before the others are there.
begin() { cluster start "$1" 2> /dev/null & }
status() { gov status --state "$(state "$1")"; }
tells() { status "$1" | grep -q "$2"; }
advises() { gov health --state "$(state "$1")" | grep -q "$2"; }
leads() { status "$1" | head -n 1 | grep -q 'is leader'; }
refuses() { [ "$(head -n 1 "$(host "$1")/.gov/health")" != ok ] &&
    ! gov put "$(host "$1")/config/refused" <<< x 2> /dev/null; }
has_vote() { [ ! -e "$(state "$1")/no-vote" ]; }
says() { grep -q "$2" "$DIR/$1/log"; }
misses() { gov why "$(host "$1")/config" 2>&1 |
    grep -q "not heard from: h$2 ([0-9.:]*)[^,]*$"; }

# Until it is told to stop: what was accepted is in $tmp/acked.
writer() {
	local n=0
	while [ ! -e "$tmp/stop" ]; do
		n=$((n + 1))
		echo "$n" | timeout 20 "$GOV" put "$(host "$1")/config/w.$n" \
		    2> /dev/null && echo "$n" >> "$tmp/acked"
	done
}
acked() { [ "$(wc -l < "$tmp/acked")" -ge "$1" ]; }
# shellcheck disable=SC2317
all_there() {
	local n
	while read -r n; do
		[ "$(cat "$(host "$1")/config/w.$n" 2>&1)" = "$n" ] ||
		    { diag "host $1 has no $n"; return 1; }
	done < "$tmp/acked"
}

# ---- of the two that have the newest one is lost, the other goes ----

cluster_up 3
a=$(cluster leader) b=$((a % 3 + 1))
c=$((b % 3 + 1))
: > "$tmp/acked"
writer "$a" &
writing=$!
wait_for 10 acked 5
cluster kill "$c"
wait_for 10 acked 30 || bail_out "nothing is written"
cluster kill "$b"
: > "$tmp/stop"
wait "$writing"
lose_disk "$b"
begin "$b"
wait_for 10 says "$b" 'is mounted'
cluster kill "$a"
cluster start "$c"
ok "O6: two are up, and change nothing" wait_for 20 refuses "$c"
ok "who has lost its disk is a stranger, and says what to do" wait_for 10 \
    says "$b" "refuses this host.*gov member accept h$b"
ok "so does gov status there" wait_for 10 tells "$b" "gov member accept h$b"
nok "and doesn't speak of its disk" tells "$b" '^disk:'
ok "gov health says it, too, when an election would be over" \
    wait_for 10 advises "$b" "gov member accept h$b"
ok "and who refuses it" says "$c" "gov member accept h$b"
nok "nobody leads" leads "$b"
nok "neither does the other" leads "$c"
cluster start "$a"
ok "the third comes back, and says that the lost one may" wait_for 20 accept "$b" "$a"
ok "all take writes" cluster ready 60
for i in 1 2 3; do
	sync_host "$(host "$i")"
	ok "O1: host $i has all that was acknowledged" all_there "$i"
done
ok "the lost one has its vote back" wait_for 10 has_vote "$b"
ok "O2: all are equal" wait_for 10 same 1 2 3

# ---- it counts again ----

cluster kill "$c"
ok "with one more gone it is the majority's other half" \
    wait_for 20 gov put "$(host "$b")/config/again" <<< x
cluster start "$c"
cluster down

# ---- a new cluster, one of whose hosts is late ----

DIR=$tmp/new
cluster up 3 || bail_out "no cluster"
cluster down
for i in 1 2 3; do lose_disk "$i"; done
begin 1
begin 2
ok "of a new cluster two change nothing" wait_for 20 refuses 1
ok "they say whom they wait for" wait_for 10 misses 1 3
cluster start 3
ok "with the third it begins" cluster ready 60
ok "and all have a vote" wait_for 5 has_vote 3
cluster down

# ---- made as govfs(7) says, with one host that comes later ----

all=$(sed -n 's/^\(h[123]\) = \([^ ]*\) \(.*\)/\1=\2@\3/p' "$(cluster conf 1)" |
    paste -sd,)
id=
for i in 1 2 3; do
	rm -rf "$(state "$i")" "$DIR/$i/govfs.conf"
	made=$("$GOV" init -c "$DIR/$i/govfs.conf" --state "$(state "$i")" \
	    --name "h$i" --members "$all" ${id:+--cluster "$id"})
	id=$(sed -n 's/^cluster //p' <<< "$made")
done
# As a crash leaves it that came before the first entry was in the log.
echo "Its cluster was new when it met $(sed -n 's/^member = //p' \
    "$(state 1)/identity")" > "$(state 3)/no-vote"
begin 3
wait_for 10 mountpoint -q "$(host 3)"
ok "a start doesn't forget which founder the host has met" \
    grep -q 'when it met' "$(state 3)/no-vote"
cluster start 1
ok "with the host that it was made on a majority is enough" cluster ready 60
echo first > "$(host 3)/config/first"
ok "both of them have a vote" wait_for 5 has_vote 3
cluster kill 1
lose_disk 1
begin 1
begin 2
ok "made again it has to be accepted" wait_for 20 accept 1 3
ok "and that host doesn't begin another one" wait_for 10 \
    test -s "$(host 1)/config/first"
ok "nor does the third" wait_for 10 test -s "$(host 2)/config/first"
ok "all take changes" cluster ready 60

# ---- one was away when another got a new key, and that one leads by now ----

cluster down
rm -rf --one-file-system "$tmp/c"
cluster_up 5
ok "five hosts know each other" wait_for 10 says 1 "peer keys are now enforced"
cluster kill 5
cluster kill 2
lose_disk 2
ok "one of them is accepted with its new key" wait_for 10 accept 2 1
cluster start 2
wait_for 20 has_vote 2
leads_there() {
	gov transfer --state "$(state 1)" h2 > /dev/null 2>&1
	wait_for 1 leads 2
}
ok "it leads" wait_for 20 leads_there
begin 5
ok "who was away hears of the key from the others, and follows it" \
    wait_for 20 tells 5 "^ok.*leader h2"
cluster down
rm -rf --one-file-system "$tmp/c"

# ---- all lose their disks, one after the other, behind a long log ----

cluster_up 3
ok "three hosts know each other" wait_for 10 says 1 "peer keys are now enforced"
(cd "$(host 1)/config" && seq 8000 | xargs -P 4 -n 2000 touch)
lose_next() { # LOST OTHER
	cluster kill "$1"
	lose_disk "$1"
	wait_for 20 accept "$1" "$2"
	cluster start "$1"
	wait_for 30 has_vote "$1"
}
ok "one gets a new key" lose_next 3 1
ok "then another" lose_next 1 2
ok "the last one reads of keys that are gone, and refuses nobody for it" lose_next 2 1
done_testing
