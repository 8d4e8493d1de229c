#!/usr/bin/env bash
# O8: all clocks step back by a year, then forward by a year, and are corrected each time.  Nothing
# that counts running time ends, dates never decrease, and no restore by time gives wrong content.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/long/aged.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need cc flock jq python3 setfattr
use_shifted_clock
patient_up 3
wait_for 5 uses_newest_level 1
A=$(host 1)/config year=$((365 * DAY))

invite() { gov invite --role observer --expires 1h --state "$(state 1)" 2> /dev/null; }
joins() { # TOKEN NAME
	gov join "$1" -c "$tmp/$2.conf" --state "$tmp/$2" --name "$2" \
	    --listen "127.0.0.1:$(free_port)" &> /dev/null &&
	    gov member remove --state "$(state 1)" "$2"
}
has_no_time_alarm() { ! alarmed 1 '^time:'; }
is_frozen() { ! (echo x > "$A/frozen/f") 2> /dev/null; }
is_thawed() { ! is_frozen; }
restores_time() { gov restore --to "$1" "$A/f" &> /dev/null && has 2 f "$2"; } # TIME TEXT
is_misdated() { gov restore -n --to "$1" "$A/f" 2>&1 | grep -q 'dated in the future'; }
dates_increase() {
	local previous i
	previous=$(stat -c %.9Y "$A/dated")
	for i in 2 3 1; do
		echo "$1 $i" > "$(host $i)/config/dated" && sync_host "$A" &&
		    [[ $(stat -c %.9Y "$A/dated") > $previous ]] || return
		previous=$(stat -c %.9Y "$A/dated")
	done
}
# check_survivors WHEN
check_survivors() {
	ok "$1, F7: each commit has a later date than the one before" dates_increase "$1"
	end_history_block
	ok "$1, L1, T3: the lock and the ephemeral file remain" keeps_lock 2
	ok "$1, T2: so does a file with a TTL of an hour" has 2 beats/service alive
	is "$(cat "$(host 2)/.gov/rev/$first_rev/config/f")" first "$1, H4: and so does history"
	ok "$1: a join token of an hour works" joins "${tokens[0]}" "new${#tokens[@]}"
	tokens=("${tokens[@]:1}")
}

mkdir "$A/frozen" "$A/beats"
setfattr -n gov.lifetime -v ttl=1h "$A/beats"
echo alive > "$A/beats/service"
echo first > "$A/dated"
first_moment=$(save_and_print_time "$A/f" first) first_rev=$(rev 1)
echo second > "$A/f"
end_history_block
tokens=("$(invite)" "$(invite)" "$(invite)") unused_token=$(invite)
hold_lock
gov freeze -m test --until 2h "$A/frozen" > /dev/null

shift_clock -$year
cluster restart 1
wait_for 5 alarmed 1 '^time:'
check_survivors 'a year behind'
ok "F9: a freeze of two hours remains" is_frozen
ok "H3: a time before the step is restored" restores_time "$first_moment" first
shift_clock $year
ok "the alarm clears when the clocks are corrected" wait_for 5 has_no_time_alarm

shift_clock $year
await_cluster_time
check_survivors 'a year ahead'
ok "F9: the freeze has ended, because it goes by the date" is_thawed

shift_clock -$year
ok "an alarm says that cluster time is ahead of the corrected clocks" wait_for 5 alarmed 1 '^time:'
check_survivors corrected
misdated_moment=$(save_and_print_time "$A/f" misdated)
echo last > "$A/f"
# The hosts need a moment to agree that this time has passed.
wait_for 5 is_misdated "$misdated_moment"
like "$(gov restore --to "$misdated_moment" "$A/f" 2>&1)" '*dated in the future*' \
    "A8: a restore to a time after the correction fails"
ok "and changes nothing" has 2 f last
ok "H3: a time before the step is still restored" restores_time "$first_moment" first
gov freeze -m test --until 1h "$A/frozen" > /dev/null
ok "F9: a new freeze applies" is_frozen

live 366
ok "F9: that freeze has ended when real time has caught up" wait_for 5 is_thawed
nok "the last join token has expired" joins "$unused_token" late
moment=$(save_and_print_time "$A/f" dated)
echo newest > "$A/f"
ok "H3: times are restored again" restores_time "$moment" dated
ok "L3: the lock passes on when its holder ends" passes_lock 2
ok "O2: all hosts have the same digest" wait_for 10 same 1 2 3
done_testing
