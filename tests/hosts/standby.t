#!/usr/bin/env bash
# Hosts without a vote.  They hold no elections, so they have to notice in another way that
# nobody leads.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

those() { gov members --state "$(state 1)" | awk -v p="$1" '$2 == p { print substr($1, 2) }'; }
settled() { [ "$(those voter | wc -l) $(those standby | wc -l)" = "2 1" ]; }
healthy() { [ "$(head -n 1 "$(host "$1")/.gov/health")" = ok ]; }
ailing() { ! healthy "$1"; }
refuses() { { : >> "$(host "$1")/config/f"; } 2>&1 | grep -q 'Read-only'; }
signal() { for i in "${@:2}"; do kill "-$1" "$(cluster pid "$i")"; done; }

# The log then ends with entries that make it one of the group, which no observer is sent.
cluster_up 1
cluster add observer > /dev/null
in_group() { gov status --state "$(state 1)" | grep -Eq '^h2 +standby '; }
signal STOP 2
gov member promote h2 --state "$(state 1)"
wait_for 2 in_group
signal CONT 2
ok "one that observes hears of its promotion, though nobody writes" \
    soon 5000 grep -q 'now eligible to vote' "$DIR/2/log"

cluster add > /dev/null
cluster add > /dev/null
observer=$(cluster add observer)
echo x > "$(host 1)/config/f"

for lost in "both who follow" "the leader and another"; do
	wait_for 10 settled || bail_out "no host stands by"
	standby=$(those standby)
	mapfile -t voters < <(those voter)
	[ "$lost" = "both who follow" ] || voters[1]=$(those leader)
	signal STOP "${voters[@]}"
	for i in "$standby" "$observer"; do
		ok "O6: $lost stand still: host $i, which has no vote, says so" soon 2000 ailing "$i"
		ok "O6: ... and refuses changes" wait_for 2 refuses "$i"
	done
	signal CONT "${voters[@]}"
	ok "O6: writing resumes by itself" cluster ready 60
done
done_testing
