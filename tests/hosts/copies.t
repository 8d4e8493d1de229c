#!/usr/bin/env bash
# Two machines that are one host, since one was cloned: the one that was there first goes on,
# both are named, whatever their part is, and the other one may take its place.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

on() { # STATE COMMAND...: gov there
	local at=$1
	shift
	gov "$@" --state "$at" 2> /dev/null
}
says() { on "$1" status | grep -q "$2"; }
healthy() { on "$1" health | grep -q "$2"; }
online() { on "$(state 1)" members | grep -q "^$1 .* online "; }
down() { # I: it ends, and tells the others
	kill "$(cluster pid "$1")"
	wait_for 10 ended "$1"
}
ended() { ! cluster pid "$1" > /dev/null 2>&1; }
copy_of() { # I, which is down
	rm -rf "$tmp/copy"
	cp -a "$(state "$1")" "$tmp/copy"
	port=$(free_port)
	sed "s/^listen = .*/listen = 127.0.0.1:$port/; /^state = /d" "$(cluster conf "$1")" \
	    > "$tmp/copy.conf"
}
run_copy() {
	"$GOVFSD" -c "$tmp/copy.conf" --state "$tmp/copy" "$tmp/copy.gov" \
	    2>> "$tmp/copy.log" {tap_out}>&- {tap_err}>&- &
	copy=$!
}
end_copy() {
	kill "$copy"
	wait "$copy"
}
sessions() { grep -c 'session: .* is open' "$DIR/$1/log"; }
lasts() { # I: for longer than a host that has just come
	local since
	since=$(date -d "$(cat "$(host "$1")/nodes/h$1/since")" +%s)
	[ $(($(date +%s) - since)) -gt 11 ]
}

cluster_up 1
mkdir "$tmp/copy.gov"
cluster add > /dev/null
cluster add > /dev/null
is "$(cluster add observer)" 4 "three hosts vote, and one observes"

# ---- one that observes ----

down 4
copy_of 4
cluster start 4
wait_for 20 lasts 4
had=$(sessions 4)
run_copy
ok "the copy of a host that observes hears that it is one, and what to do" \
    wait_for 20 says "$tmp/copy" 'is a clone.*gov join'
ok "the host does, too" wait_for 10 says "$(state 4)" "^copy: .*127.0.0.1:$port"
ok "also who asks for its health" healthy "$(state 4)" '^copy: '
ok "it goes on" wait_for 10 gov put "$(host 4)/config/first" <<< x
nok "the copy takes no writes" gov put "$tmp/copy.gov/config/copy" <<< x
ok "they don't end each other's sessions for ever" [ $(($(sessions 4) - had)) -lt 100 ]
end_copy

# ---- the copy of one that votes comes first ----

down 3
copy_of 3
run_copy
ok "a copy that comes first is taken for the host" wait_for 20 online h3
cluster start 3 2> /dev/null &
ok "which hears of it" wait_for 20 says "$(state 3)" 'is a clone.*gov member remove h3'
ok "and the copy of the host" wait_for 20 says "$tmp/copy" '^copy: '
ok "the others go on" gov put "$(host 1)/config/second" <<< x
end_copy
wait
ok "it is removed, wherever it was met last" gov member remove h3 --state "$(state 1)"
ok "the host gets its place back" gov join "$(on "$(state 1)" invite)" \
    -c "$(cluster conf 3)" --state "$(state 3)" 2> "$tmp/out"
wait_for 10 ended 3
cluster start 3
ok "and is in it" wait_for 20 online h3
ok "with the tree" wait_for 10 same 1 2 3
done_testing
