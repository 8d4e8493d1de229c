#!/usr/bin/env bash
# gov sync --all skips a host only after a second of silence that this govfsd has observed.
# A stopped process stands for a host that reloads: it runs, but is silent.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
cluster add observer > /dev/null

sync_all() { gov sync --all --json --timeout "$2" "$(host "$1")" | tr -d ' \n'; } # HOST TIMEOUT
skips() { [[ $(sync_all "$1" 1ms) == *'"behind":[],"down":['"$2"']'* ]]; }        # HOST NAMES
all_are_up() { [[ $(< "$(host "$1")/.gov/snapshot") != *'"up":false'* ]]; }
put() { echo "$EPOCHREALTIME" | gov put "$(host "$1")/config/f" > /dev/null; }
write() { wait_for 10 put "$1"; }
reports_down() {
	result=$(sync_all "$1" 1ms)
	ended=$(now_ms)
	answered=${answered:-$ended}
	[[ $result == *"\"down\":[\"h$silent\"]"* ]]
}

# The command sets $began to a time before the silence that HOST can observe.  Load cannot break a
# lower bound, but it can hide a violation, so a round counts only if an answer came in time.
awaits_a_second() { # DESCRIPTION HOST COMMAND...
	for _ in {1..20}; do
		answered=
		{ "${@:3}" && wait_for 10 reports_down "$2"; } || bail_out "$1"
		[ $((answered - began)) -lt 1000 ] || continue
		ok "$1" test $((ended - began)) -ge 1000
		return
	done
	skip "$1: this machine is too busy to answer within a second"
}
reload() { began=$(now_ms) && cluster restart "$1"; }
pause() {
	kill -CONT "$pid" && wait_for 10 all_are_up "$1" && began=$(now_ms) &&
	    sync_host "$(host "$silent")" && kill -STOP "$pid" && write "$leader"
}

leader=$(cluster leader) other=$((leader % 3 + 1)) silent=$((other % 3 + 1))
pid=$(cluster pid "$silent")
awaits_a_second "O11: a host that falls silent is awaited for a second" "$leader" pause "$leader"
awaits_a_second "O11: also by an observer" 4 pause 4
awaits_a_second "O11: a new govfsd observes that second itself" "$other" reload "$other"
awaits_a_second "O11: so does a new observer" 4 reload 4
for i in "$leader" "$other" 4; do
	write "$i"
	ok "O11: on h$i, a host that has long been down adds no delay" \
	    wait_for 10 skips "$i" "\"h$silent\""
done
kill -CONT "$pid"

silent=4
kill -TERM "$(cluster pid 4)"
wait_for 5 grep -q left "$(host "$other")/nodes/h4/state"
write "$other"
ok "O11: nor does an observer that was stopped" wait_for 10 skips "$other" '"h4"'
awaits_a_second "O11: but a new govfsd first listens for it" "$other" reload "$other"
done_testing
