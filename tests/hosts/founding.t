#!/usr/bin/env bash
# A new cluster whose hosts come in any order, die in its first moments, or are
# late: it begins with the host that it was made on and a majority, and there are
# never two.  (To the millisecond: tests/sim/directed.c.)  FOUNDING_SEED=n repeats
# a run.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

seed=${FOUNDING_SEED:-$RANDOM}
diag "FOUNDING_SEED=$seed"
RANDOM=$seed

begin() { cluster start "$1" 2> /dev/null & }
runs() { cluster pid "$1" > /dev/null; }
dead() { ! runs "$1"; }
logged() { grep -q "$2" "$DIR/$1/log"; }
# Whatever a host accepts is in $tmp/acked: a second cluster would lose it.
put() {
	timeout 20 "$GOV" put "$(host "$1")/config/$2" <<< "$2" 2> /dev/null &&
	    echo "$2" >> "$tmp/acked"
}
has_all() {
	local name
	while read -r name; do
		[ "$(cat "$(host "$1")/config/$name" 2>&1)" = "$name" ] ||
		    { diag "host $1 has no $name"; return 1; }
	done < "$tmp/acked"
}

# New hosts at the old addresses, as govfs(7) makes them.
make_hosts() {
	local i made id=
	cluster down
	: > "$tmp/acked"
	for i in 1 2 3; do
		rm -rf "$(state "$i")" "$DIR/$i/govfs.conf" "$DIR/$i/log"
		made=$("$GOV" init -c "$DIR/$i/govfs.conf" \
		    --state "$(state "$i")" --name "h$i" --members "$all" \
		    ${id:+--cluster "$id"}) || return 1
		id=$(sed -n 's/^cluster //p' <<< "$made")
	done
}

# All three are up, or will be: they are one cluster, that has what was accepted.
is_one() {
	local i
	for i in 1 2 3; do
		wait_for 10 put "$i" "all.$i" || return 1
	done
	for i in 1 2 3; do
		sync_host "$(host "$i")"
		has_all "$i" || return 1
	done
	wait_for 10 same 1 2 3
}

# die_at_once I J: in the moment in which there is a first leader
die_at_once() {
	local i pids mark
	mark=$(state 1)/founder
	for i; do wait_for 5 runs "$i"; done
	pids=$(for i; do cluster pid "$i"; done)
	while [ -e "$mark" ]; do :; done
	# shellcheck disable=SC2086
	kill -KILL $pids
	for i; do wait_for 5 dead "$i"; begin "$i"; done
}

# die_early I J: one or both die within their first second, up to three times
die_early() {
	local i
	for _ in $(seq $((RANDOM % 4))); do
		sleep "0.$((RANDOM % 90 + 10))"
		for i in "$@"; do
			[ $((RANDOM % 3)) != 0 ] || continue
			wait_for 5 runs "$i"
			cluster kill "$i"
			begin "$i"
		done
	done
}

any_order() {
	local late=$((RANDOM % 2 + 2)) first=1 second
	second=$((5 - late))
	[ $((RANDOM % 2)) = 0 ] || first=$second second=1
	make_hosts || return 1
	begin "$first"
	sleep "0.$((RANDOM % 60))"
	begin "$second"
	if [ $((RANDOM % 2)) = 0 ]; then
		die_at_once 1 $((5 - late))
	else
		die_early 1 $((5 - late))
	fi
	for i in "$first" "$second"; do
		wait_for 10 put "$i" "early.$i" ||
		    { diag "without host $late host $i takes no changes"; return 1; }
	done
	begin "$late"
	die_early "$late" "$first"
	is_one
}

cluster_up 3
all=$(sed -n 's/^\(h[123]\) = \([^ ]*\) \(.*\)/\1=\2@\3/p' "$(cluster conf 1)" |
    paste -sd,)
ok "in any order, dying early and being late, they are one cluster" \
    habit any_order

# ---- a host that is added to the list of a cluster ----

id=$(sed -n 's/^cluster = //p' "$(state 1)/identity")
mkdir -p "$(host 4)"
# add [--cluster ID]: its list has the others, too
add() {
	rm -rf "$(state 4)" "$DIR/4/govfs.conf" "$DIR/4/log"
	"$GOV" init -c "$DIR/4/govfs.conf" --state "$(state 4)" --name h4 \
	    --members "$all,h4=4f@127.0.0.4:${all##*:}" "$@" > /dev/null
	begin 4
}
refuses() {
	grep -q '^readonly\|^lost' "$(host "$1")/.gov/health" &&
	    ! put "$1" "added.$1"
}
add --cluster "$id"
ok "an added host takes no changes" wait_for 10 refuses 4
ok "... and says why" wait_for 15 logged 4 "this host is in its member list"
cluster kill 4
add
ok "nor does one that was made as the first of a new cluster" wait_for 10 \
    refuses 4
ok "... which hears that there is another one" wait_for 10 \
    logged 4 "it belongs to cluster $id"
cluster kill 4
rm -rf "$(state 4)"
umount -l "$(host 4)"
rm -r "$DIR/4"
ok "the cluster goes on as it was" is_one
done_testing
