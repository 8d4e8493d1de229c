#!/usr/bin/env bash
# A new cluster begins with all that another one had: its tree, and what that was before.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

on() { gov "${@:2}" --state "$(state "$1")"; }
has_history() { on 1 status | grep -q '^history: '; }

patient_up 2
ok "history begins by itself" wait_for 10 has_history
app=$(host 1)/config/app
mkdir -p "$app"
echo 1 > "$app/limits"
old=$(cat "$(host 1)/.gov/version")
echo 2 > "$app/limits"
echo away > "$app/gone"
rm "$app/gone"
mkdir "$(host 1)/locks/held"

ok "a backup can have all of it" on 1 backup --history "$tmp/all"
ok "and is known to be whole" gov backup --verify "$tmp/all"
ok "it may go to a pipe" timeout 30 "$GOV" backup --state "$(state 1)" --history >(cat > /dev/null)
cp "$tmp/all" "$tmp/spoilt"
printf 'not what was there' | dd of="$tmp/spoilt" bs=1 seek=300 conv=notrunc 2> /dev/null
nok "one that isn't says so" gov backup --verify "$tmp/spoilt" 2> "$tmp/why"
like "$(cat "$tmp/why")" "*spoilt*" "..."

listen=$(sed -n 's/^listen = //p' "$DIR/1/govfs.conf")
cluster down
mv "$DIR/1/state" "$DIR/1/state.old"
rm -r "$DIR/1/govfs.conf" "$DIR/2"
init() {
	gov init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen "$listen" \
	    --from "$1"
}
nok "no cluster begins with a spoilt one" init "$tmp/spoilt" 2> "$tmp/why"
ok "nothing was made" test ! -e "$(state 1)/identity"
ok "a new cluster begins with a whole one" init "$tmp/all" > "$tmp/said"
cluster start 1
is "$(cat "$app/limits")" 2 "its tree is there"
is "$(cat "$(host 1)/.gov/rev/$old/config/app/limits")" 1 "and what that was"

# The old cluster may have gone on: to who has heard of that, no number means two things.
last=$(gov backup --verify "$tmp/all" | sed 's/.*: revision \([0-9]*\) .*/\1/')
now=$(rev 1)
ok "under the same revisions, and its own come long after those" \
    test "$now" -gt $((last + 1000000000))
for lost in $((last + 1)) $((last + 999999999)); do
	exits 3 "who goes on from a revision that only the old one had" \
	    timeout 60 "$GOV" watch --since "$lost" "$(host 1)" 2> "$tmp/why"
	like "$(cat "$tmp/why")" "*to another cluster*'s revision $last and*" "is told"
	exits 3 "so is who compares" gov diff --state "$(state 1)" "$lost" 2> "$tmp/why"
	nok "and there is no such directory" test -e "$(host 1)/.gov/rev/$lost"
	like "$(gov why "$(host 1)/.gov/rev/$lost")" "*to another cluster*" "which is explained"
done
(cd "$app" && echo new > new)
like "$(timeout 60 "$GOV" watch -n 1 --since "$last" "$(host 1)" 2> "$tmp/why")" \
    '*config/app/new*' "who has heard all that is in the backup goes on from there"
is "$(ls "$(host 1)/nodes" "$(host 1)/locks" | tr '\n' ' ')" \
    "$(host 1)/locks:  $(host 1)/nodes: h1 " "nothing stands for a host of the old one"
ok "it takes changes" sh -c 'echo 3 > "$0"' "$app/limits"

is "$(cluster add)" 2 "another host joins"
is "$(cat "$(host 2)/.gov/rev/$old/config/app/limits")" 1 "and has the same past"
ok "and the same tree" wait_for 10 same 1 2
pid=$(cluster pid 1)
stopped() { ! grep -q " $(host 1) " /proc/self/mounts && ! test -e "/proc/$pid/exe"; }
kill -TERM "$pid"
ok "the daemon that has begun it stops in order" wait_for 2 stopped
cluster up 2
cluster restart 1
is "$(cat "$app/limits")" 3 "it goes on after a restart"
done_testing
