#!/usr/bin/env bash
# When no URL answers in the middle of a command, its exit status must still be true.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
patient_up 1
web=$(cluster web 1 | cut -d/ -f3)
cd "$tmp" || exit
gov token --state "$(state 1)" create test > "$tmp/token"
export GOV_API_TOKEN_FILE=$tmp/token
port=$(free_port)
python3 "$GOV_SRC/tests/remote/proxy.py" "$port" "$web" "$tmp/requests" &
wait_for 10 is_listening "$port"

# try FAULT ARGUMENT...: prints the exit status and all output
try() {
	local output
	: > requests
	output=$(GOV_URL=http://127.0.0.1:$port/$1 gov "${@:2}" 2>&1)
	echo "$?: $output"
}
C=$(host 1)/config
mkdir "$C"/{checked,timed,rolling} source
for dir in checked timed rolling; do echo 0 > "$C/$dir/f"; done
gov attr "$C/checked" gov.check json

echo '{' > source/f
like "$(try ok apply -n source config/checked)" '1: *validator*' 'a dry run rejects invalid content'
like "$(try without-apply apply -n source config/checked)" '1: *502*' \
    'and does not pass if the validators could not be reached'
echo 1 > source/f
like "$(try preview apply -n source config/checked)" '1: *502*' 'nor if its diff is incomplete'

timed=$(echo 1 | gov put --print-rev --confirm 1h "$C/timed/f" 2> /dev/null)
like "$(try ok apply source config/timed)" '4: *rollback pending*' 'a pending rollback is a conflict'
like "$(try without-pending apply source config/timed)" '1: *502*' \
    'gov apply fails if it cannot check for one'
like "$(try without-pending put config/timed/f <<< 1)" '1: *502*' 'so does gov put'
is "$(try without-pending put config/checked/f <<< 2)" '0: ' 'except after it has changed the file'

echo 2 | gov rollout --rings all --manual --detach "$C/rolling/f" - > /dev/null
echo 0 > source/f
like "$(try without-rollouts rollout --rings all --wait 1s config/rolling source)" '1: *502*' \
    'gov rollout fails if it cannot check for another rollout'
like "$(try without-health rollout --rings all --wait 1s config/checked source)" '0: *' \
    'a failed look at the alarms does not end a rollout'
ok 'its summary asks for disposable hosts, and needs no second try' \
    [ "$(grep -c /hosts requests)" = 1 ]

for fault in drop gateway; do
	like "$(try "$fault" confirm --undo --rev "$timed")" '5: *may or may not*' \
	    "$fault: gov confirm exits 5 if every reply is lost"
done
is "$(gov cat --strict "$C/timed/f")" 0 'for it has rolled the change back'

install -D "$GOV" bin/gov
bin/gov watch "$C" > /dev/null 2> watch.log &
wait_for 10 grep -q watching watch.log
rm bin/gov && install "$GOV" bin/gov
like "$(bin/gov health "$C")" "*gov\[$!\]*" 'on a host, gov health names a replaced program'
omits "$!" 0 "with a URL, it ignores this machine's processes" \
    bin/gov health --url "http://$web"
kill $!
done_testing
