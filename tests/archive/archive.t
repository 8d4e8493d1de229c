#!/usr/bin/env bash
# A cluster ships to a bucket; any moment comes back from there, a new host, and all of the
# cluster when its hosts are lost.  With any STORE of archive.sh.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 3
URL=$(url one)
c=$(host 1)/config
echo before > "$c/old"
ships one 1 2 3

# ---- it is shipped ----

echo the-secret-text > "$c/the-secret-name"
ok "A1: what was there before, and what comes, gets to the archive" archived 1
[ "$tap_failed" = 0 ] || done_testing
like "$(gov status --state "$(state 1)")" "*archive: ${URL%\?*} has revision *, shipped by h?;*" \
    "gov status says so, and who ships"
ok "... on the other hosts, too" archived 3 "$(rev 1)"
ok "... and nothing is wrong" wait_for 1 calm 2
ok "A2: the newest tree can be had" restores "$URL" 1

mkdir "$c/app"
marks=()
for i in $(seq 12); do
	for j in 1 2 3; do
		echo "$i $j" > "$(host $j)/config/f$j" &
	done
	wait_for 1 grep -qx "$i 1" "$c/f1" && wait_for 1 grep -qx "$i 2" "$c/f2" &&
	    wait_for 1 grep -qx "$i 3" "$c/f3"
	echo "v$i" > "$c/app/new" && mv "$c/app/new" "$c/app/limits"
	marks+=("$(rev 1)")
	[ "$i" != 6 ] || checkpoints 1 2 3
done
gov tag --state "$(state 1)" good "${marks[3]}" > /dev/null
then=$(($(date +%s) + 1))
later() { [ "$(date +%s)" -gt "$then" ]; }
wait_for 1 later
rm -r "$c/app"
archived 1
each() {
	local rev
	for rev in $(seq "${marks[4]}" "${marks[6]}"); do
		restores "$URL" 1 "$rev" || return
	done
}
ok "A2: each revision comes back as it was, also of changes that travelled together" each
fetched "$URL" "@$then"
is "$(cat "$tmp/fetched/config/app/limits")" v12 "A2: ... and the tree of a time"
fetched "$URL" good
is "$(cat "$tmp/fetched/config/app/limits")" v4 "... and of a tag"
exits 3 "what is older than the archive is refused" fetched "$URL" 2
like "$(cat "$tmp/fetched.err")" "*the oldest restorable state is revision *" "... with what there is"
exits 3 "so is what hasn't come" fetched "$URL" 999999
exits 2 "and what is no moment" fetched "$URL" yesteryear

gov forget -y "$c/app" > /dev/null 2>&1
ok "gov restore --from URL --to" gov restore --from "$URL" --to "${marks[7]}" "$c/app" &> "$tmp/out"
is "$(cat "$c/app/limits")" v8 "... brings a path back"
like "$(gov log "$c/app")" "*restored from the archive *" "... and the log says from where"
like "$(gov backup --verify "$URL" 2>&1)" "*: revisions * to *, * checkpoint*, whole" \
    "gov backup --verify URL restores all"

# ---- for its key, and its cluster, alone ----

if [ -d "$(objects one)" ]; then
	nok "A3: nothing in the bucket has a name or a content" grep -rqa the-secret "$(objects one)"
fi
openssl rand -hex 32 > "$tmp/other.key"
like "$(GOV_ARCHIVE_KEY=$tmp/other.key gov backup --verify "$URL" 2>&1)" \
    "*different key; put its key in $tmp/other.key" "A3: another key is told so"
like "$(GOV_ARCHIVE_KEY=$tmp/none gov backup --verify "$URL" 2>&1)" "*openssl rand*" \
    "who has none is told how to make one"
{ printf '\xff\xfe'; sed 's/$/\r/' "$GOV_ARCHIVE_KEY" | tr a-f A-F | iconv -t UTF-16LE; } > "$tmp/saved"
GOV_ARCHIVE_KEY=$tmp/saved ok "the key as another system saves it is the same" fetched "$URL"
printf 'export AWS_ACCESS_KEY_ID="%s" # ours\r\nAWS_SECRET_ACCESS_KEY = %s\r\n' \
    "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" > "$tmp/saved"
AWS_ACCESS_KEY_ID='' AWS_SHARED_CREDENTIALS_FILE=$tmp/saved ok "so are credentials" fetched "$URL"
like "$(gov backup --verify "$(url none)" 2>&1)" "*no archive found*" "an empty prefix is said to be"

new_host 9
ships one 9
ok "A4: another cluster that is given the prefix says so" wait_for 3 alarmed 9 'another cluster'
ok "A4: ... and has written nothing" gov backup --verify "$URL" > /dev/null

# ---- hosts come and go ----

invite() { gov invite --state "$(state "$1")" "${@:2}" 2> /dev/null; }
joins_from_archive() {
	mkdir -p "$DIR/$1/gov"
	gov join "$(invite 1 --role "$2")" --from "$URL" --name "h$1" \
	    -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --listen "127.0.0.1:$(free_port)" \
	    > /dev/null && cluster start "$1" && wait_for 3 touch "$(host "$1")/config/by$1" &&
	    wait_for 3 same 1 "$1"
}
ok "a new observer begins with the archive" joins_from_archive 4 observer
is "$(find "$(state 4)" -path '*/checkpoints/*')" "" "... and gets no tree from another host"
is_removed() { [ "$(gov status --state "$(state "$1")" --json | jq .removed)" = true ]; }
rejoins_from_archive() {
	gov leave --state "$(state 4)" > /dev/null && wait_for 3 is_removed 4 &&
	    gov join "$(invite 1 --role observer)" --state "$(state 4)" --from "$URL" \
	    -c "$DIR/4/govfs.conf" > /dev/null && test -s "$(state 4)/store/data.mdb" &&
	    cluster start 4 && wait_for 3 same 1 4
}
ok "so does a removed host that is still running" rejoins_from_archive
ok "so does one that may vote" joins_from_archive 5 voter
cluster remove 5
like "$(gov join "$(invite 9)" --from "$URL" --state "$tmp/j" 2>&1)" \
    "*belongs to another cluster*" "the archive has to be that of the code's cluster"

was=$(shipper 1)
left=$((was % 3 + 1))
cluster kill "$was"
wait_for 3 touch "$(host $left)/config/after"
ok "A1: when who ships dies, another host does within 5 s" \
    soon 5000 archive_has $left "$(status $left .rev)"
cluster start "$was"
cluster restart "$(shipper $left)"
touch "$(host $left)/config/restarted"
ok "... and one that is restarted goes on" archived $left
is "$(gov backup --verify --json "$URL" | jq -c '[.whole, .gaps]')" '[true,0]' \
    "A2: ... without a gap"

# ---- all is lost ----

writers=()
for i in 1 2 3; do
	while n=$((${n:-0} + 1)); echo "$n" | dd of="$(host $i)/config/load$i" status=none; do
		echo "$n $(pace_ms)" >> "$tmp/acked$i"
	done 2> /dev/null &
	writers+=($!)
done
head -c 12M /dev/urandom | split -b 512K - "$c/large."
archived 1
trees=$(gov backup --verify --json "$URL" | jq .checkpoints)
checkpoints 1 2 3
has_large_tree() {
	[ "$(gov backup --verify --json "$URL" | jq "select(.whole).checkpoints")" -gt "$1" ]
}
ok "a checkpoint in several parts gets there, and is what the entries lead to" \
    wait_for 3 has_large_tree "$trees"
large=$(cat "$c"/large.* | sha256sum)
pids=$(for i in 1 2 3 4; do cluster pid $i; done)
# shellcheck disable=SC2086
kill -KILL $pids
lost=$(pace_ms)
wait "${writers[@]}"
for i in 1 2 3 4; do
	cluster kill $i 2> /dev/null
	rm -rf "$(state $i)"
done
ok "A1: all hosts and disks are lost under load: gov init --from URL, and govfsd" \
    new_host 6 --from "$URL"
ok "... take writes" wait_for 3 touch "$(host 6)/config/back"
! has_deadlines || ok "... within 30 s" test $(($(pace_ms) - lost)) -le 30000
missing=0
for i in 1 2 3; do
	next=$(awk -v n="$(cat "$(host 6)/config/load$i")" '$1 > n { print $2; exit }' "$tmp/acked$i")
	[ $((lost - ${next:-$lost})) -le $missing ] || missing=$((lost - next))
done
! has_deadlines || ok "A1: ... with at most 5 s missing" test $missing -le 5000
is "$(cat "$(host 6)"/config/large.* | sha256sum)" "$large" "... and all that was older"
is "$(cat "$(host 6)/.gov/rev/${marks[1]}/config/app/limits")" v2 "... with its history"
ok "gov init --from URL --to" new_host 7 --from "$URL" --to "${marks[2]}"
is "$(cat "$(host 7)/config/app/limits")" v3 "A2: ... makes a cluster of an older moment"

# ---- for how long ----

KEEP=2s ships short 7
URL=$(url short)
archived 7
first=$(rev 7)
is_gone() {
	touch "$(host 7)/config/tick"
	gov checkpoint --state "$(state 7)" > /dev/null
	! fetched "$URL" "$first" && grep -q 'the oldest' "$tmp/fetched.err"
}
ok "what is older than keep goes" wait_for 3 is_gone
archived 7
ok "... and the rest is whole" wait_for 1 restores "$URL" 7

done_testing
