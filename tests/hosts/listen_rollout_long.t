#!/usr/bin/env bash
# The alarm not-listening does not roll a rollout back.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
patient_up 1
file=$(host 1)/config/f
export GOV_STATE=$DIR/1/state

# A single host listens only once it invites another, so its port is still free.
python3 -c 'import signal, socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
print("bound")
signal.pause()' "$(sed -n 's/^listen = .*://p' "$DIR/1/govfs.conf")" > "$tmp/port" &
wait_for 3 test -s "$tmp/port"
echo old > "$file"
gov rollout "$file" <(echo new) --rings host=h1,all --wait 1h &> "$tmp/rollout" &
rollout=$!
wait_for 5 grep -q 'to ring' "$tmp/rollout"
wait_for 5 gov invite > /dev/null
is_alarm_old() {
	gov health --json |
	    jq -e 'any(.findings[]; .code == "not-listening" and now - .since_s > 14)' > /dev/null
}
wait_for 9 is_alarm_old
gov rollout --finish "$file" &> /dev/null || kill $rollout
ok 'the rollout succeeds' wait $rollout
is "$(cat "$file")" new 'with its content'
done_testing
