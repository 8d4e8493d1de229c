#!/usr/bin/env bash
# More observers than one host normally serves, with one voter and few usable relays.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
patient_up 1
echo --no-mount > "$DIR/options"
touch "$DIR/1/mount"

add_host() { # I INVITE-OPTION...
	mkdir "$DIR/$1"
	gov join "$(gov invite --role observer --mount "$(host 1)" "${@:2}" 2> /dev/null)" \
	    -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "h$1" \
	    --listen "127.0.0.1:$(free_port)" > /dev/null && cluster start "$1"
}
add_restricted() { add_host "$1" --allow "$(host 1)/status"; }
upstreams_are() { # JSON: the number of observers of each host
	jq -e --argjson want "$1" '[.hosts[].feeder | select(. != null and . != "")] | group_by(.) |
	    map({(.[0]): length}) | add == $want' "$(host 1)/.gov/snapshot" > /dev/null
}

for i in {2..35}; do
	add_restricted "$i" || bail_out "host $i does not start"
done
ok "restricted hosts never relay, so the voter serves all" wait_for 10 upstreams_are '{"h1": 34}'
cluster kill 1
cluster start 1
ok "they reconnect after the only voter restarts" wait_for 10 upstreams_are '{"h1": 34}'
add_host 36
wait_for 10 upstreams_are '{"h1": 35}'
add_restricted 37
ok "an unrestricted host relays" wait_for 10 upstreams_are '{"h1": 35, "h36": 1}'
# Its connection stays open, so the voter keeps offering it.
kill -STOP "$(cluster pid 36)"
echo new > "$(host 1)/config/f"
ok "the voter takes an observer whose only relay hangs" \
    wait_for 3 gov cat --state "$(state 37)" config/f > /dev/null
kill -CONT "$(cluster pid 36)"
done_testing
