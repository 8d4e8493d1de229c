#!/usr/bin/env bash
# Runs the jobs of "Deploy from git".
# shellcheck disable=SC2016,SC2154,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/workflow.sh"
install /dev/stdin repo/check-site << 'END'
#!/bin/sh
touch checking
while [ -e hold ]; do sleep 0.1; done
END

is "$(stat -c %u "$app/obsolete")" 5001 "the setup leaves a service's files with their owner"
site two > repo/app/site.conf
echo new > repo/app/added
exits 0 'a pull request succeeds' job compare pull_request "$read_token"
like "$(cat job)" '*-*200 one*+*200 two*' 'and shows the diff'
exits 10 'the difference is drift' job compare schedule "$read_token"
exits 1 "the pull request's token cannot deploy" job deploy push "$read_token"
ok 'a good change is deployed' deploy
is "$(answers)" 'two two two' 'every service runs it when the job ends'
is "$(gov ls "$app" | xargs)" 'added site.conf' 'files were added and deleted'
exits 0 'there is no drift' job compare schedule "$read_token"
ok 'the job can be repeated' deploy

site bad 'lisen 80;' > repo/app/site.conf
touch repo/app/staged
exits 1 'a bad change fails the job' job deploy push "$deploy_token"
like "$(cat job)" '*ring host=h1*on h1*unknown directive "lisen"*' \
    "at the canary, with the service's message"
is "$(answers)$(matching -l lisen site[23]/log)" 'two two two' 'and reaches no other host'
install -m 600 -o 4242 /dev/null repo/app/staged
omits lisen 1 'S1: the message is withheld if a staged file was private' \
    eval 'job deploy push "$deploy_token" || { cat job; false; }'
rm repo/app/staged

site three > repo/app/site.conf
rm repo/checking
touch repo/hold
before=$(rev 1)
rollout() { gov rollout --status --json "$app" | jq -r "$1"; }
deploy &
deployment=$!
wait_for 10 test -e repo/checking
is "$(rollout .checker.host)" h3 'the runner is connected to h3'
cluster kill 3
rm repo/hold
has_ended() { [ "$(rollout .open)" = false ]; }
wait_for 20 has_ended
cluster start 3
ok 'the job survives the loss of that host' wait "$deployment"
is "$(answers)" 'three three three' 'every service runs the change'
is "$(gov log --json "$app" | jq -r "select(.rev > $before) | [.user, .message] | @csv")" \
    '"ci","sha"' 'which was committed once'
is "$(gov rollout --status --json --mount "$app" | jq -r '.rollouts[].state' | sort | xargs)" \
    'finished finished rolled_back rolled_back' 'by one rollout'

# ---- Rules ----
echo '{' > repo/app/new.json
exits 1 'a pull request with an invalid file fails' job compare pull_request "$read_token"
like "$(cat job)" '*gov: *new.json*' 'and names it'
rm repo/app/new.json
chmod +x repo/app/site.conf
install -D /dev/null repo/app/own/script
deploy
ok 'the account sets the executable bit of a file that root created' test -x "$app/site.conf"
refused() { on_runner "$deploy_token" "$2"; like "$?: $(cat job)" "1: *$3*" "its token cannot $1"; }
refused 'change a rule' 'gov attr config/app gov.check nonempty' 'only the owner'
refused 'remove the directory with the rule' 'gov rm -r config/app' 'does not allow'
refused 'override it in a directory of its own' \
    'gov attr config/app/own gov.check nonempty; echo { | gov put config/app/own/f.json' 'json'
setfattr -n gov.freeze -v Mon-Sun "$app"
for file in site.conf own/script; do
	refused "break glass for $file" "echo | gov put --break-glass -m now config/app/$file" 'owner'
done
setfattr -x gov.freeze "$app"

# ---- A cancelled job ----
cancel_job() {
	site unwanted > repo/app/site.conf
	touch repo/hold repo/app/unwanted
	rm repo/checking
	steps deploy push > repo/steps
	on_runner "$deploy_token" 'setsid bash -e steps & echo $! > group; wait' &
	wait_for 10 test -e repo/checking
	kill -KILL -- "-$(cat repo/group)"
	wait $!
	rm repo/hold repo/app/unwanted
}
for next in three four; do
	cancel_job
	site $next > repo/app/site.conf
	echo '{' > repo/app/new.json
	exits 1 'after a cancelled job, an invalid commit fails' job deploy push "$deploy_token"
	rm repo/app/new.json
	ok 'a valid pull request passes' job compare pull_request "$read_token"
	is "$(answers)" 'unwanted three three' 'and neither touches the open rollout'
	ok "the next job replaces it with $next" deploy
	is "$(answers)" "$next $next $next" 'on every service'
done

# ---- A change that is too large for a rollout ----
site five > repo/app/site.conf
echo x | tee repo/app/own/{1..300} > /dev/null
exits 1 'a change that cannot be staged fails' job deploy push "$deploy_token"
like "$(answers) $(cat job)" 'four four four *gov apply*' 'without falling back'
ok 'the manual job applies it' job deploy workflow_dispatch "$deploy_token"
is "$(answers)" 'five five five' 'and waits for the services'

# ---- The job that 0.4.0 printed ----
site six > repo/app/site.conf
rm -r repo/app/own
echo new > repo/app/later
ok "0.4.0's job still works" on_runner "$deploy_token" '
    (cd app; find . -type f -printf "%P\n" | while IFS= read -r file; do
        gov put --parents --if-rev 0 "$TARGET/$file" < "$file" > /dev/null || [ $? = 4 ]
    done)
    gov rollout "$TARGET" app --rings host=h1,all --wait "$SOAK_TIME" --health-check ./check-site
    gov apply --delete app "$TARGET"
    gov sync --loaded --timeout 2m "$TARGET"'
is "$(answers) $(gov ls "$app" | xargs)" 'six six six added later site.conf' 'with the same result'
reloaders_done
