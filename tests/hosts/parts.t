#!/usr/bin/env bash
# Who votes and who observes, changed while programs use the mounts; what a host may
# change; leaving; a cluster that has lost its majority for good.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

on() { # HOST COMMAND...: gov there
	local at
	at=$(state "$1")
	shift
	gov "$@" --state "$at"
}
part() { on 1 members | grep -Eq "^h$1 +$2 "; } # HOST PART, as host 1 has it
voting() { # N of them
	[ "$(on 1 members | awk '$2 == "voter" || $2 == "leader"' | wc -l)" = "$1" ]
}
writers=()
places=()
writes() { # HOST...: programs that write there
	local h dir
	rm -f "$tmp/end"
	writers=()
	places=()
	for h; do
		dir=$(host "$h")/config/of.$h.$((++round))
		mkdir "$dir"
		python3 "$GOV_SRC/tests/hosts/writer.py" "$dir" "$tmp/end" &
		writers+=($!)
		places+=("$dir")
	done
	go_on
}
go_on() { # each of them, for a while
	local dir n
	for dir in "${places[@]}"; do
		n=$(find "$dir" | wc -l)
		wait_for 10 test -e "$dir/w.$((n + 10))"
	done
}
written() { # no write has failed
	local pid status=0
	touch "$tmp/end"
	for pid in "${writers[@]}"; do wait "$pid" || status=1; done
	return $status
}
round=0

does_observe() { on "$1" status | grep -q "^ok: h$1 is observer"; }
patient_up 3

# ---- the only one that observes isn't there when it may vote again ----

writes 1
wait_for 5 on 1 member demote h3 # once it has shown its key
ok "one host observes" wait_for 10 does_observe 3
cluster kill 3
on 1 member promote h3
cluster start 3
ok "it votes again, while others write" wait_for 2 voting 3
ok "no write has failed" written

for n in 4 5; do is "$(cluster add)" $n "host $n joins"; done
is "$(cluster add observer)" 6 "and one that observes"

# ---- as many voters as an operator wants ----

ok "three vote at first" wait_for 10 voting 3
writes 2 5 6
for n in 1 3 5 3 1 3; do
	on 1 members --voters $n
	ok "then $n" wait_for 20 voting $n
	go_on
done
ok "no write has failed" written
nok "an even number is refused" on 1 members --voters 4 2> "$tmp/why"
like "$(cat "$tmp/why")" "*1, 3, 5 or 7*" "with what is possible"

# ---- one host's part ----

writes 5 6
gov watch "$(host 6)/status" > "$tmp/events" 2> /dev/null &
watching=$!
gov lock "$(host 6)/locks/l" -- sh -c 'touch "$0"; while [ ! -e "$1" ]; do sleep 0.1; done' \
    "$tmp/held" "$tmp/free" &
holding=$!
wait_for 10 test -e "$tmp/held"
on 1 member promote h6
ok "one that observes may vote from now on" wait_for 20 part 6 "(standby|voter)"
go_on
on 1 member demote h5
ok "and one that did observes" wait_for 20 part 5 observer
go_on
on 1 member demote h6
ok "or is what it was" wait_for 20 part 6 observer
go_on
sync_host "$(host 6)"
echo x > "$(host 2)/status/late"
ok "who watches there is told as ever" wait_for 10 grep -q "CREATE.*late" "$tmp/events"
exits 4 "a lock that was taken there is held" gov lock -n "$(host 1)/locks/l" -- true
touch "$tmp/free"
ok "until its holder ends" wait $holding
kill $watching
ok "no write has failed" written
on 1 member promote h5

for n in 2 3 4 5; do on 1 member demote h$n; done
nok "but never the last one that may vote" on 1 member demote h1 2> "$tmp/why"
like "$(cat "$tmp/why")" "*vote*" "which is said"
cluster kill 1
cluster start 1
ok "its configuration may list those that observe" wait_for 20 part 1 leader
for n in 2 3 4 5; do on 1 member promote h$n; done
# One that has just heard of its demotion may be turning into an observer and back, while it
# counts as a voter: the next part would then kill the second of three.
settled() {
	for _ in 1 2 3 4 5; do
		voting 3 && [ "$(on 1 members | grep -v unreachable |
		    grep -Ec '^h[1-5] +(leader|voter|standby) ')" = 5 ] || return 1
	done
}
ok "they vote again" wait_for 20 settled

# ---- one that isn't there ----

a_voter() { on 1 members | awk '$2 == "voter" { sub("h", "", $1); print $1; exit }'; }
off=$(a_voter)
kill "$(cluster pid "$off")"
wait_for 10 grep -q left "$(host 1)/nodes/h$off/state"
cluster kill "$off" 2> /dev/null # if it hasn't ended yet
# Others have told it of a newer list than its tree has, as they do who is behind.
on 1 member allow h6 /
lists_newer() { ! cmp -s "$(state 1)/members" "$(state "$off")/members"; }
wait_for 10 lists_newer
cp "$(state 1)/members" "$(state "$off")/members"
on 1 member demote "h$off"
ok "who is off may be told to observe" wait_for 20 part "$off" observer
is_out() { ! grep -q " h$off " "$(state 1)/members"; }
wait_for 10 is_out
cluster start "$off"
ok "and does so when it comes back" wait_for 30 does_observe "$off"
ok "the leader has told it, as it refused it" grep -q 'was demoted' "$DIR/$off/log"
on 1 member promote "h$off"
ok "until it may vote again" wait_for 20 part "$off" '(voter|standby)'

# ---- who leads ----

writes 1 6
other=$(a_voter)
wait_for 20 on 1 transfer "h$other"
is "$(cluster leader)" "$other" "gov transfer has another host lead"
go_on
on 1 member drain "h$other"
not_leading() { [ "$(cluster leader)" != "$other" ] && ! part "$other" voter; }
ok "one that is drained neither leads nor votes" wait_for 20 not_leading
go_on
on 1 member promote "h$other"
ok "until it may again" wait_for 20 voting 3
ok "no write has failed" written

# ---- what a host may change ----

on 1 member allow h6 /gov/config /gov/locks
sync_host "$(host 6)"
ok "there it may" cp "$tmp/why" "$(host 6)/config/allowed"
on 1 member allow h6 "$(host 1)/config" /locks gov/x /government /gov/status/
is "$(on 1 members --json | grep -o '"allow":[^]]*]')" \
    '"allow":["config","locks","gov/x","government","status"]' \
    "only an absolute path loses the mount point, or /gov"
on 1 member allow h6 /gov/config /gov/locks
nok "and nowhere else" cp "$tmp/why" "$(host 6)/status/not" 2> "$tmp/refused"
like "$(cat "$tmp/refused")" "*Permission denied*" "that is EACCES"
like "$(gov why "$(host 6)/status/not" 2>&1)" "*gov member allow*" \
    "gov why says what it takes"
on 1 member allow h6 /
ok "it may do all again" cp "$tmp/why" "$(host 6)/status/not"

# ---- the history of all that ----

on 3 log members > "$tmp/log"
like "$(cat "$tmp/log")" "*h6 has joined*5 voter(s)*h5 was demoted*h6 may change*" \
    "gov log members has it, in order, on every host"

# ---- they leave ----

ok "a host that votes leaves" on 5 leave > /dev/null
nok "and is unknown at once" part 5 ".*"
ok "so does one that observes" on 6 leave > /dev/null
nok "and is unknown, too" part 6 ".*"
for h in 5 6; do # as when the answer was lost
	like "$(on $h leave 2>&1)" "h$h has left*" "h$h may say so again"
done

# ---- most of them are lost for good ----

watcher=$(cluster add observer)
echo kept > "$(host 1)/config/kept"
sync_host "$(host 1)"
nok "with a majority nothing is recovered" on 1 recover --from-this-host --yes 2> "$tmp/why"
like "$(cat "$tmp/why")" "*has quorum*" "since there is one"
impatient 1
cluster restart 1
for i in 2 3 4; do cluster kill $i; done
ok "the majority is lost" wait_for 60 sh -c '! echo x > "$0"' "$(host 1)/config/lost" 2> /dev/null
echo no | on 1 recover --from-this-host > /dev/null 2> "$tmp/why"
like "$(cat "$tmp/why")" "*revision*nothing was changed*" "it asks before it does"
like "$(on 1 status --json)" "*\"$DIR/1/govfs.conf\"*" "a host says what configures it"
ok "a new cluster begins with this host's tree" on 1 recover --from-this-host --yes \
    > "$tmp/next" 2> "$tmp/why"
like "$(cat "$tmp/next")" "*'gov invite' here, and 'gov join' on the other*moved away*" \
    "and says how the others come into it"
is "$(grep '^gov: ' "$tmp/why")" \
    "gov: backing up this host's local data; other hosts may have newer changes" \
    "and nothing is said to have failed"
nok "there the old one has become a comment" grep -q '^\[members' "$DIR/1/govfs.conf"
cluster start 1
ok "it is there" wait_for 20 grep -q kept "$(host 1)/config/kept"
ok "and takes changes" wait_for 20 sh -c 'echo x > "$0"' "$(host 1)/config/new"
cluster start 2 > /dev/null 2>&1
ok "hosts of the old one are strangers" wait_for 20 grep -q "refused" "$DIR/1/log" \
    "$DIR/2/log"
cluster kill "$watcher"
mv "$(state "$watcher")" "$tmp/watcher"
ok "so who observed that joins the new one, as it has said" \
    on "$watcher" join "$(on 1 invite --role observer 2> /dev/null)" \
    -c "$DIR/$watcher/govfs.conf" > "$tmp/next" 2> "$tmp/why"
cluster start "$watcher"
ok "and has its tree" wait_for 20 same 1 "$watcher"
is "$(cat "$(host "$watcher")/config/kept")" kept "with what was kept"
done_testing
