#!/usr/bin/env bash
# Hosts join and leave a cluster while somebody writes: nothing is refused or lost, those
# who vote are who they should be, and a code is good once.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
need_mounts

says() { gov status --state "$(state "$1")" 2> /dev/null | grep -q "$2"; }
voters() { # HOST N
	[ "$(gov status --state "$(state "$1")" | awk '$2 == "voter" || $2 == "leader"' |
	    wc -l)" = "$2" ]
}
code() { gov invite "$@" --state "$(state 1)" 2> /dev/null; }

# ---- one host becomes five ----

patient_up 1
ok "one host takes writes" sh -c 'echo first > "$0"' "$(host 1)/config/first"
# Its log begins later than its tree, by then.
for n in 1 2 3; do
	for i in 1 2 3 4; do
		head -c 1000000 /dev/urandom > "$(host 1)/config/big.$n.$i"
	done
	gov checkpoint --state "$(state 1)" > /dev/null
done
touch "$tmp/write"
write_on 1 &
writing=$!
is "$(cluster add)" 2 "a second one joins"
is "$(cat "$(host 2)/config/first")" first "and has the tree"
ok "and the times that are configured here" grep -qx "session_ttl_ms = 30000" \
    "$(cluster conf 2)"
ok "one of two votes" voters 1 1
ok "as the other one knows, too, which began with a checkpoint" voters 2 1
cluster add > "$tmp/out"
ok "of three all vote, soon" wait_for 20 voters 1 3
cluster add > "$tmp/out"
cluster add > "$tmp/out"
ok "of five three" voters 5 3
ok "what the fifth writes all have" sh -c 'echo fifth > "$0"' "$(host 5)/config/fifth"
ok "..." wait_for 5 grep -q fifth "$(host 1)/config/fifth"

# ---- they leave ----

leader=$(cluster leader)
[ "$leader" != 1 ] || leader=2 # the writer's stays
ok "one is removed" cluster remove "$leader"
ok "another one votes in its place" wait_for 20 voters 1 3
left=''
for i in 2 3 4 5; do [ -d "$DIR/$i" ] && left="$left $i"; done
read -r a b c <<< "$left"
rm "$tmp/write"
wait "$writing"
is "$(cat "$tmp/refused")" "" "no write was refused meanwhile"
sync_host "$(host "$a")"
ok "and none is lost" all_there "$a"
ok "all have the same tree" wait_for 10 same 1 "$a" "$b" "$c"

cluster down
cluster up 4 || bail_out "they don't come up again"
ok "after a stop of all they go on" wait_for 20 same 1 "$a" "$b" "$c"

# ---- a removed host that wasn't told ----

cluster kill "$a"
umount -l "$(host "$a")"
gov member remove "h$a" --state "$(state 1)"
cluster start "$a" 2> /dev/null &
ok "a host that was removed while it was down hears it" wait_for 20 \
    says "$a" "was removed from its cluster"
nok "and changes nothing" gov put "$(host "$a")/config/removed" <<< x
cluster kill "$a"
umount -l "$(host "$a")"
cluster kill "$c"
why=$(gov member remove "h$b" --state "$(state 1)" 2>&1)
result $(($? == 0)) "nobody is removed without whom there is no majority"
like "$why" "*would lose quorum*" "which is said"
cluster start "$c"

# ---- an image that has a code in a file ----

# As Notepad saves it, below an empty line.
printf '\357\273\277\r\n%s\r\n' "$(code)" > "$tmp/join"
image() { # its first start, and each later one
	"$GOVFSD" -c "$tmp/image/conf" --state "$tmp/image/state" --join-file "$tmp/join" \
	    "$tmp/image/gov" 2>> "$tmp/image/log" {tap_out}>&- {tap_err}>&- &
	image=$!
	wait_for 20 test -e "$tmp/image/gov/config/first"
}
mkdir -p "$tmp/image/gov"
printf '[host]\nname = image\nlisten = 127.0.0.1:%s\n' "$(free_port)" \
    > "$tmp/image/conf"
ok "a host that finds a code when it starts joins" image
kill $image
wait $image
ok "and is that one at its next start" image
is "$(gov members --state "$(state 1)" | grep -c '^image ')" 1 "not another"
nok "nothing is said to be wrong" grep "cannot join" "$tmp/image/log"
gov member remove image --state "$(state 1)"
kill $image
wait $image

# ---- its place is taken again, by the same name ----

again=$(code)
join() { # STATE NAME CODE...
	"$GOV" join "$3" -c "$tmp/conf.$2" --state "$1" --name "$2" --listen 127.0.0.1:1
}
ok "its name can be used again" join "$tmp/new" "h$a" "$again"
nok "a code is good once" join "$tmp/more" more "$again"
nok "an expired one isn't" sh -c 'sleep 1.1; "$0" join "$1" --state "$2"' "$GOV" \
    "$(code --expires 1s)" "$tmp/more"
nok "nor is one with another secret" join "$tmp/more" more "${again%????}0000"
nok "a name that is taken is refused" join "$tmp/more" h1 "$(code)"
nok "all that is no code, too" join "$tmp/more" more "10.0.0.1"
nok "and nothing is left of it" test -e "$tmp/more/identity"

# ---- as README has it: a host begins, and others are invited at once ----

gov init --state "$tmp/first" -c "$tmp/first.conf" \
    --listen "127.0.0.1:$(free_port)" > "$tmp/out"
mkdir "$tmp/first.gov"
"$GOVFSD" -c "$tmp/first.conf" --state "$tmp/first" "$tmp/first.gov" 2>> "$tmp/first.log" \
    {tap_out}>&- {tap_err}>&- &
first=$!
wait_for 10 test -d "$tmp/first.gov/config"
ok "others can be invited as soon as the first host is there" \
    gov invite --state "$tmp/first" > "$tmp/out" 2>&1
kill "$first"
wait "$first"

# ---- IPv6 ----

cluster down
DIR=$tmp/six
export CLUSTER_ADDRESSES='[::1] [::1] [::1]'
if cluster up 1 2> "$tmp/out"; then
	is "$(cluster add)" 2 "a host joins by IPv6"
	is "$(cluster add observer)" 3 "and one that observes"
	echo six > "$(host 3)/config/six"
	ok "they have one tree" wait_for 10 same 1 2 3
else
	skip "IPv6: $(tail -n 1 "$tmp/out")"
fi
done_testing
