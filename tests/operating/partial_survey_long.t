#!/usr/bin/env bash
# An observer in a large fleet rarely surveys the other observers, but its alarms stay useful.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq strace
patient_up 1
{ cluster add observer && cluster add observer no-mount; } > /dev/null || bail_out "no observers"

has_alarm() { [ -e "$(host "$1")/.gov/alarms/$2" ]; }
lacks_alarm() { ! has_alarm "$@"; }
# Far less than the 40 s between full surveys, whatever the load.
promptly() { wait_for 2 "$@"; }
survey_runs() {
	echo 1 > "$(state 2)/backup-attempts"
	promptly has_alarm 2 backup-failed.h2 || return
	rm "$(state 2)/backup-attempts"
	promptly lacks_alarm 2 backup-failed.h2
}
health_has() { gov health --json "$(host 2)" | jq -e --arg name "$1" \
    'any(.findings[]; .code + "." + .host == $name)' > /dev/null; }
lose_observer() { cluster kill 3 && wait_for 5 grep -qv online "$(host 2)/nodes/h3/state"; }

echo text > "$(host 1)/config/f"
wait_for 5 gov cat --state "$(state 3)" config/f > /dev/null
ASAN_OPTIONS=detect_leaks=0 strace -o "$tmp/calls" -e trace=recvfrom -s 9999 \
    gov cat --state "$(state 3)" config/f > /dev/null
sed -n 's/^recvfrom([0-9]*, "\(.*\)", .*/\1/p' "$tmp/calls" | tr -d '\n' > "$tmp/read"
is "$(grep -o 'leader_id\|observers' "$tmp/read" | sort -u)" leader_id \
    "gov cat without a mount fetches the status, but no list of observers"

sed -i 's/^session_ttl_ms.*/session_ttl_ms = 4000/' "$DIR/3/govfs.conf"
cluster kill 3 && cluster start 3 && cluster ready
fault 2 simulated_hosts 96
lose_observer && survey_runs
ok "below 100 hosts, every survey covers the other observers" has_alarm 2 host-down.h3
cluster start 3
wait_for 5 lacks_alarm 2 host-down.h3

fault 2 simulated_hosts 4000
ok "in a large fleet, an observer raises and clears its own alarms" survey_runs
gov health "$(host 2)" > /dev/null # a full survey
lose_observer && survey_runs
ok "without surveying the other observers" lacks_alarm 2 host-down.h3
ok "gov health has the current alarms" health_has host-down.h3
survey_runs
ok "later surveys keep those" has_alarm 2 host-down.h3
cluster start 3
ok "and clear them" promptly lacks_alarm 2 host-down.h3
cluster kill 1
ok "a lost leader is noticed" promptly has_alarm 2 no-leader.h2
done_testing
