#!/usr/bin/env bash
# Hosts get other addresses, one or all at once; one loses its disk, another one is cloned:
# the others find them, nobody takes one for another, and each says what to do.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

# move I: it listens elsewhere from its next start on
move() {
	local conf was
	conf=$(cluster conf "$1")
	was=$(sed -n 's/^listen = //p' "$conf")
	port=$(free_port)
	places[$1]=127.0.0.1:$port
	sed -i "s/$was/${places[$1]}/" "$conf" # in [members], too
}
places=()
down() { # I: it ends, and tells the others
	kill "$(cluster pid "$1")"
	wait_for 10 ended "$1"
}
ended() { ! cluster pid "$1" > /dev/null 2>&1; }
members() { gov members --state "$(state "$1")" 2> /dev/null; }
found() { # BY I
	members "$1" | grep -q "^h$2 .* online .*${places[$2]} "
}
code() { gov invite --state "$(state "$1")" 2> /dev/null; }
nobody_else() { ! says 3 '^copy: '; }
says() { gov status --state "$(state "$1")" 2> /dev/null | grep -q "$2"; }

cluster_up 1
cluster add > /dev/null
cluster add > /dev/null
wait_for 20 says 1 '3 of 3 voters alive'

# ---- one moves, and then who leads ----

down 3
move 3
cluster start 3
ok "a host that listens elsewhere after a stop is found there" wait_for 10 found 1 3
leader=$(cluster leader)
down "$leader"
move "$leader"
cluster start "$leader"
ok "also the one that has led" wait_for 10 found $((leader % 3 + 1)) "$leader"
ok "all vote" wait_for 10 says 2 '3 of 3 voters alive'

# ---- all at once ----

cluster down
for i in 1 2 3; do move "$i"; done
for i in 1 2 3; do cluster start "$i" 2> /dev/null; done
for i in 2 3; do
	ok "when all have moved one of them can be told where h$i is" \
	    gov member move "h$i" "${places[$i]}" --state "$(state 1)"
done
ok "then they go on" cluster ready 30
ok "and all know where each one is" wait_for 10 found 3 2
ok "..." wait_for 10 found 2 1

# ---- a clone ----

run_clone() {
	"$GOVFSD" -c "$tmp/clone.conf" --state "$tmp/clone" "$tmp/clone.gov" \
	    2>> "$tmp/clone.log" {tap_out}>&- {tap_err}>&- &
	clone=$!
}
clone_says() { gov status --state "$tmp/clone" 2> /dev/null | grep -q "$1"; }
down 3
cp -a "$(state 3)" "$tmp/clone"
cluster start 3
ok "a host that was copied goes on" wait_for 10 found 1 3
mkdir "$tmp/clone.gov"
port=$(free_port)
sed "s/^listen = .*/listen = 127.0.0.1:$port/; /^state = /d" "$(cluster conf 3)" \
    > "$tmp/clone.conf"
run_clone
ok "its copy hears that it is one, and what to do" wait_for 10 clone_says 'is a clone.*gov join'
ok "the host does, too" wait_for 10 says 3 '^copy: '
ok "and is where it was" found 1 3
ok "and takes writes" gov put "$(host 3)/config/first" <<< x
nok "which the copy doesn't" gov put "$tmp/clone.gov/config/copy" <<< x
sed -i 's/^name = .*/name = h4/' "$tmp/clone.conf"
ok "a code makes a host of its own of the copy" \
    gov join "$(code 1)" -c "$tmp/clone.conf" --state "$tmp/clone" 2> "$tmp/out"
wait "$clone"
run_clone
places[4]=127.0.0.1:$port
ok "and it is one" wait_for 10 found 1 4
ok "the host hears of no copy any more" wait_for 20 nobody_else
kill "$clone"
wait "$clone"

# ---- a disk is lost ----

down 2
rm -r "$(state 2)"
init() { gov init -c "$DIR/$1/govfs.conf" --state "$(state "$1")" 2> "$tmp/why"; }
nok "a host that has lost its disk begins no cluster of its own" init 2
like "$(cat "$tmp/why")" "*gov member remove*gov join*" "and says how it comes back"
gov member remove h2 --state "$(state 1)"
ok "so it does" gov join "$(code 1)" -c "$DIR/2/govfs.conf" --state "$(state 2)" 2> "$tmp/out"
cluster start 2
ok "under its name" wait_for 10 found 1 2
down 1
mv "$(state 1)" "$tmp/state"
nok "nor does the one that the cluster began with: the others look for it" init 1
mv "$tmp/state" "$(state 1)"
cluster start 1

# ---- one is removed, and comes back ----

gov member remove h3 --state "$(state 1)"
ok "a removed host hears how it comes back" wait_for 10 says 3 'removed.*gov join'
code=$(code 2)
gov member demote h2 --state "$(state 1)"
ok "a code is good also when who has printed it votes no more" gov join "$code" \
    -c "$DIR/3/govfs.conf" --state "$(state 3)" 2> "$tmp/out"
wait_for 10 ended 3
cluster start 3
ok "and it is a host again" wait_for 10 found 1 3

# ---- who has printed a code is down ----

cluster down
rm -rf --one-file-system "$tmp/c"
cluster_up 3
places[1]=$(sed -n 's/^listen = //p' "$(cluster conf 1)")
names_three() { code=$(code 1) && [[ $code == *,*,*/*/* ]]; }
ok "a code names the other hosts that vote" wait_for 10 names_three
like "$code" "${places[1]},*" "behind the one that has printed it"
down 1
mkdir -p "$DIR/4/gov"
ok "so one joins when that one is down" gov join "$code" -c "$DIR/4/govfs.conf" \
    --state "$(state 4)" --name h5 --listen "127.0.0.1:$(free_port)" 2> "$tmp/out"
cluster start 1
done_testing
