#!/usr/bin/env bash
# SIGINT and SIGTERM pause the rollout of a gov rollout command; --detach leaves one running.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/rules/rollouts.sh
. "$GOV_SRC/tests/rules/rollouts.sh"
need_mounts
need jq setfattr
patient_up 2
await_rollouts
echo new > "$tmp/new"

# cancel SIGNAL FILE OPTION...: starts a rollout, and signals it once the first ring has the file
cancel() {
	local pid
	echo old > "$(on 1 "$2")"
	: > "$tmp/out"
	env --default-signal=INT gov rollout "$(on 1 "$2")" "$tmp/new" "${@:3}" > "$tmp/out" 2>&1 &
	pid=$!
	wait_for 5 grep -qx new "$(on 1 "$2")"
	kill -s "$1" "$pid"
	wait "$pid"
}

exits 143 "SIGTERM ends the command" cancel TERM f --rings host=h1,all --wait 2s
said "*paused at ring host=h1*'gov rollout $(on 1 f)'*'gov rollout --abort $(on 1 f)'*" \
    "it says how to continue or abort"
ok "R7: the rollout is paused" wait_for 5 state_is 2 f paused
is "$(versions f 1 2)" "new old" "at its first ring"
nok "which raises no alarm" stalled 1 ''

exits 130 "SIGINT ends the command" cancel INT g --rings host=h1,all --wait 1h
ok "R7: and pauses too" wait_for 5 state_is 1 g paused
ok "a paused rollout can be promoted" quiet gov rollout --promote "$(on 2 g)"
said "*gov rollout PATH*" "and says that it stays paused"
ok "or aborted" quiet gov rollout --abort "$(on 2 g)"
is "$(versions g 1 2)" "old old" "on all hosts"

exits 143 "a rollout with a health check is cancelled" \
    cancel TERM g --rings host=h1,all --wait 1h --health-check 'test -d /'
said "*'gov rollout --health-check CMD *" "it asks for the check"
exits 2 "and does not continue without one" quiet gov rollout "$(on 1 g)"

exits 143 "a manual rollout is cancelled" cancel TERM m --rings host=h1,all --manual
said "*'gov rollout --promote *" "it asks for a promotion"
quiet gov rollout --promote "$(on 1 m)"
ok "and finishes after one" wait_for 5 state_is 1 m finished

echo old > "$(on 1 d)"
quiet gov rollout "$(on 1 d)" "$tmp/new" --rings host=h1,all --wait 1s --detach
ok "a detached rollout finishes by itself" wait_for 10 state_is 1 d finished

is "$(versions f 1 2)" "new old" "R7: meanwhile the first rollout has not advanced"
ok "another host continues it" quiet gov rollout "$(on 2 f)"
is "$(versions f 1 2) $(field 1 f .state)" "new new finished" "to its end"
done_testing
