# Shared by the tests of the health state "lagging".  Source it after lib.sh.
# shellcheck shell=bash

UNCONFIRMED='has not been able to confirm'

says() { [ "$(gov status --json --state "$(state "$1")" | jq -r .health)" = "$2" ]; } # HOST STATE
all_say() { # STATE HOST...
	local i
	for i in "${@:2}"; do says "$i" "$1" || return; done
}
# The alarms that a missing read barrier has ever raised on these hosts.
past_warnings() {
	local i
	for i; do gov health --history --state "$(state "$i")"; done | matching "$UNCONFIRMED"
}
# A read barrier is valid for 10 s, so these tests have to let that much time pass.
has_outlasted_barrier() { ((SECONDS > since + 12)); }
outlast_barrier() { since=$SECONDS; wait_for 3 has_outlasted_barrier; }
is_decided() { ! all_say ok "$@" || has_outlasted_barrier; }
stay_ok() { # HOST...
	wait_for 6 all_say ok "$@" || return
	since=$SECONDS
	wait_for 6 is_decided "$@" && has_outlasted_barrier && all_say ok "$@"
}
