#!/usr/bin/env bash
# The jobs of "Deploy from git" when they are run again, or after a cancelled job.
# shellcheck disable=SC2016,SC2154,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/workflow.sh"
install /dev/stdin repo/check-site << 'END'
#!/bin/sh
touch checking
while [ -e hold ]; do sleep 0.1; done
END
rollout() { gov rollout --status --json "$app" | jq -r "$1"; }
kill_job() { # TEXT
	site "$1" > repo/app/site.conf
	touch repo/hold
	rm -f repo/checking
	steps deploy push > repo/steps
	on_runner "$deploy_token" 'setsid bash -e steps & echo $! > group; wait' &
	wait_for 10 test -e repo/checking
	kill -KILL -- "-$(cat repo/group)"
	wait $!
	rm repo/hold
}

kill_job two
id=$(rollout .id)
ok 'a killed job is run again at once' deploy
is "$(rollout '"\(.id) \(.state)"') $(answers)" "$id finished two two two" 'and finishes its rollout'

setfattr -n gov.approve -v 1 "$app"
site three > repo/app/site.conf
echo new > repo/app/added
exits 9 'R2: under approval, the job proposes' job deploy push "$deploy_token"
quiet gov approve --mount "$(host 2)" 1
ok 'and succeeds after one approval' deploy
is "$(answers)" 'three three three' 'on every service'
setfattr -x gov.approve "$app"

kill_job unwanted
site four > repo/app/site.conf
ok 'the manual job follows a killed job' job deploy workflow_dispatch "$deploy_token"
is "$(rollout .state) $(answers)" 'rolled_back four four four' 'whose rollout it ends'

site theirs > their.conf
quiet gov rollout "$app/site.conf" their.conf --rings host=h1,all --manual --detach
site five > repo/app/site.conf
exits 4 "but it fails for somebody else's rollout" job deploy workflow_dispatch "$deploy_token"
is "$(rollout .open) $(answers)" 'true theirs four four' 'which stays'
reloaders_done
