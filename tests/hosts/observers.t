#!/usr/bin/env bash
# Hosts that have no part in the group: the same mount, events, locks and promises, fed by
# any other host, while hosts die.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
need_mounts
need jq

says() { gov status --state "$(state "$1")" 2> /dev/null | grep -q "$2"; }
part() { # HOST PART, as host 1 has it
	gov members --state "$(state 1)" | grep -Eq "^h$1 +$2 "
}

patient_up 3
echo first > "$(host 1)/config/first"
is "$(cluster add observer)" 4 "a host joins that never votes"
is "$(cat "$(host 4)/config/first")" first "it has the tree"
ok "and no part in the group" part 4 observer
is "$(gov status --state "$(state 1)" | awk '$2 == "voter" || $2 == "leader"' | wc -l)" 3 \
    "of which the others don't count it"
row() { gov status --state "$(state "$1")" | awk '$1 == "h4" { print $2, $3, $5, $7 }'; }
# The last two columns are unknown until its first report arrives.
like "$(row 1)" "observer online @(- -|yes +([0-9]))" "gov status has it, too, with what is known"
like "$(row 4)" "observer online yes [1-9]*" "which is more on that host"
is "$(gov status --state "$(state 1)" | tail -n 1 | cut -d ' ' -f 1)" h4 "below the others"
is "$(gov status --json --state "$(state 1)" |
    jq -c '[.members, .observers | map(.host) | sort]')" '[["h1","h2","h3"],["h4"]]' \
    "--json keeps the two apart"
ok "which it says itself" says 4 "h4 is observer, leader h"
ok "its session lives, as others have it" grep -q "host=h4 state=alive" \
    "$(host 1)/.gov/sessions"

# ---- it does what all others do ----

gov watch "$(host 4)/config" > "$tmp/events" 2> /dev/null &
watching=$!
gov watch "$(host 2)/config" > "$tmp/events.2" 2> /dev/null &
watching2=$!
ok "watchers on both sides" wait_for 10 sh -c '
	echo $$ > "$0/config/probe"; grep -q probe "$2" && grep -q probe "$3"' \
    "$(host 1)" "" "$tmp/events" "$tmp/events.2"
echo here > "$(host 4)/config/here"
ok "what is written there wakes others" wait_for 5 grep -q "CREATE.*here" "$tmp/events.2"
echo there > "$(host 2)/config/there"
ok "what others write wakes who watches there" wait_for 5 grep -q "CREATE.*there" "$tmp/events"
kill "$watching" "$watching2"
gov lock "$(host 4)/locks/l" -- sh -c 'touch "$0"; while [ -e "$0" ]; do sleep 0.05; done' \
    "$tmp/held" &
holding=$!
wait_for 10 test -e "$tmp/held"
exits 4 "a lock that it holds excludes others" gov lock -n "$(host 1)/locks/l" -- true
rm "$tmp/held"
wait "$holding"
ok "until it is free" gov lock "$(host 1)/locks/l" -- true
for n in 1 2 3 4 5 6 7 8 9 10; do
	echo "$n" > "$(host 1)/config/seen"
	sync_host "$(host 4)"
	[ "$(cat "$(host 4)/config/seen")" = "$n" ] || break
done
is "$n" 10 "F1: after a barrier it shows what was written before"
echo beat > "$(host 4)/status/beat"
echo silent > "$(host 4)/status/silent"
ok "a heartbeat ends that nobody refreshes" wait_for 40 sh -c '
	touch "$0/beat"; [ ! -e "$0/silent" ]' "$(host 4)/status"
ok "one that is refreshed there lives" test -e "$(host 1)/status/beat"

# ---- while hosts die ----

touch "$tmp/write"
write_on 4 &
writing=$!
wait_for 10 test -e "$tmp/written"
cluster kill "$(cluster leader)"
ok "its writes go on under another leader" sh -c '
	n=$(cat "$0"); for i in $(seq 100); do [ "$(cat "$0")" -gt $((n + 20)) ] && exit 0
	sleep 0.1; done; exit 1' "$tmp/written"
for i in 1 2 3; do
	cluster pid "$i" > /dev/null 2>&1 || cluster start "$i"
done
for i in 1 2 3; do # whoever feeds it
	cluster kill "$i"
	cluster start "$i"
	cluster ready
done
rm "$tmp/write"
wait "$writing"
is "$(cat "$tmp/refused")" "" "none was refused"
for i in 1 2 3 4; do sync_host "$(host "$i")"; done
ok "none is lost" all_there 1
ok "all have the same tree" wait_for 20 same 1 2 3 4

# ---- much comes, and it was away ----

wholes() { grep -c "fetching a checkpoint" "$tmp/c/4/log"; }
had=$(wholes)
for i in $(seq 12); do head -c 1000000 /dev/urandom > "$(host 1)/config/large.$i"; done
sync_host "$(host 4)"
is "$(wholes)" "$had" "who is there gets what is new, however much, and no whole tree"
cluster kill 4
for i in $(seq 12); do head -c 1000000 /dev/urandom > "$(host 1)/config/big.$i"; done
rm "$(host 1)/config/first"
cluster start 4
sync_host "$(host 4)"
ok "what it has missed comes by itself" wait_for 20 same 1 4
nok "also that something has gone" test -e "$(host 4)/config/first"
cluster kill 4
rm -r "$(state 4)/store" "$(state 4)/checkpoints"
mkdir -p "$(state 4)/checkpoints/incoming" # where a file is to be
cluster start 4 &
starting=$!
ok "it says what keeps it from a tree" wait_for 20 grep -q "incoming: Is a directory" "$DIR/4/log"
rmdir "$(state 4)/checkpoints/incoming"
ok "and mounts once that is mended" wait "$starting"
ok "it may lose all that it had" wait_for 20 same 1 4

# ---- one follows another ----

is "$(cluster add observer)" 5 "a second one"
impatient 5
cluster restart 5
for i in 1 2 3; do cluster kill "$i"; done
ok "without a majority it refuses changes, after a while" wait_for 20 says 5 '^readonly\|^lost'
ok "and shows what it had" test -e "$(host 5)/config/big.12"
for i in 1 2 3; do cluster start "$i" & done
wait
cluster ready
ok "then all go on" wait_for 20 same 1 2 3 4 5
cluster kill 5
mv "$(state 5)/key" "$tmp/key"
cluster start 5
refused() { gov health "$(host 5)" | grep -q "^refused: .* rejects this host's key"; }
ok "gov health says of one with another key that it is refused" wait_for 20 refused
omits recover 2 "... and not that the others are gone" gov health "$(host 5)"
cluster kill 5
mv "$tmp/key" "$(state 5)/key"
cluster start 5
ok "with its own it is back" wait_for 20 says 5 '^ok'
ok "one is removed" cluster remove 5
nok "and unknown at once" part 5 observer
gov member remove h4 --state "$(state 1)"
ok "who is removed says so" wait_for 20 says 4 "was removed from its cluster"
nok "and changes nothing" sh -c 'echo x | cat > "$0"' "$(host 4)/config/removed"
done_testing
