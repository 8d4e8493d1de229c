#!/usr/bin/env bash
# The alarm not-listening does not roll a rollout back, not even one that gov 0.5.0 runs.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
need_release cd94baa1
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
echo old > "$file.2"
"$release/gov" rollout "$file.2" <(echo new) --rings host=h1,all --wait 1h &> "$tmp/older" &
older=$!
wait_for 5 grep -q 'to ring' "$tmp/older"
wait_for 5 gov invite > /dev/null
is_alarm_old() {
	gov health --json |
	    jq -e 'any(.findings[]; .code == "not-listening" and now - .since_s > 14)' > /dev/null
}
ok 'gov health shows the alarm during a rollout' wait_for 9 is_alarm_old
like "$("$release/gov" health)" '*notice: h1 accepts no*' 'gov 0.5.0 shows a notice instead'
gov rollout --finish "$file" &> /dev/null || kill $rollout
ok 'the rollout succeeds' wait $rollout
is "$(cat "$file")" new 'with its content'
gov rollout --finish "$file.2" &> /dev/null || kill $older
ok 'the rollout of gov 0.5.0 succeeds' wait $older
like "$("$release/gov" health)" '*not-listening: *' 'afterwards, it shows the alarm too'
done_testing
