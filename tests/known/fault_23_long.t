#!/usr/bin/env bash
# T6: a heartbeat by rename, on an observer that lags behind large files.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
wan_up a b
cluster_up 1
cluster add observer > /dev/null || bail_out 'no observer joins'
far=$(host 1)/config/beat here=$(host 2)/config/beat
mkdir "$far" && gov attr "$far" gov.lifetime ttl=5s && gov sync --all "$far" > /dev/null

writers=()
while :; do
	echo up > "$here/next" && mv "$here/next" "$here/renamed"
	sleep 1
done &> /dev/null {tap_out}>&- {tap_err}>&- &
writers+=($!)
while :; do
	echo up > "$here/in_place"
	sleep 1
done &> /dev/null {tap_out}>&- {tap_err}>&- &
writers+=($!)
wait_for 6 test -s "$far/renamed" -a -s "$far/in_place"
inode=$(stat -c %i "$far/in_place")

wan 10 2
for n in 1 2 3 4; do head -c 1000000 /dev/urandom > "$(host 1)/config/large$n"; done
has_ended() { [ ! -e "$far/renamed" ] || [ -s "$(host 2)/config/large4" ]; }
wait_for 12 has_ended
known_fault 23 "$([ -e "$far/renamed" ] && echo alive || echo expired)" expired alive \
    'the file of a waiting heartbeat stays'
wait_for 12 test -s "$(host 2)/config/large4"
is "$(stat -c %i "$far/in_place")" "$inode" 'the workaround: a file that is written in place stays'
kill "${writers[@]}"
done_testing
