#!/usr/bin/env bash
# An ordinary account runs gov rollout --delete through the canary's URL.  Reloaders, validators,
# approval and the health check judge the whole change.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
need jq setfattr setpriv
reloaders_up 3
url=http://$(cluster web 2 | cut -d/ -f3)
cluster ready
umask 022
cd "$tmp" || exit
app=$(on 1 app) canary=$(on 2 app)
add_account ci 5001
gov token --state "$(state 1)" create deploy --account ci --path config/app > ci.token
install -d -o 5001 "$app"
mkdir -p work/private && echo one | tee work/{main,hook,extra} > /dev/null
echo old-secret > work/private/old-name

remote() { GOV_URL=$url GOV_API_TOKEN_FILE=ci.token quiet gov "$@"; }
roll() { remote rollout --delete config/app work --rings host=h2,all "$@"; }
is_deployed() { quiet gov sync --all "$app" && diff -r work "$(on 3 app)"; }
roll --wait 1s || bail_out "$(cat out)"
ok 'a rollout fills an empty directory' is_deployed

spawn become 5001 5001 gov reload --name dir --check "! grep -r bad $canary" "$canary" -- true
spawn become 5001 5001 gov reload --name main "$canary/main" -- cat "$canary/main"
spawn become 5001 5001 gov reload --name others "$canary"/{hook,extra} -- true
await_states app 'h2:loaded h2:loaded h2:loaded'
is_rolled_back() { # CAUSE DESCRIPTION [OPTION...]
	roll --wait 1s "${@:3}"
	is "$? $(field 1 app '.cause + " " + .ring')" "1 $1 host=h2" "$2"
	await_states app 'h2:loaded h2:loaded h2:loaded'
}
mkdir work/new.d && echo bad > work/new.d/f
is_rolled_back reload_failed 'R10: a reloader rejects a new file'
rm -r work/new.d && mv work/main .
is_rolled_back reload_failed 'R10: or the deletion of its only file'
mv main work && mv work/private .
is_rolled_back check_failed 'the health check misses a directory' -u "test -d $canary/private"
mv private work && chmod +x work/hook
ok 'R10: a new mode alone passes the reloaders' roll --wait 1s -u "test -x $canary/hook"
rm work/extra
ok 'R10: and so does a harmless deletion' roll --wait 1s
ok 'which all services have loaded' remote sync --loaded config/app --within 2m

setfattr -n gov.check -v '*.json: json' "$app"
echo '{' > work/new.json
roll --wait 1s
said '*rejected by validator json*' 'R1: a new file is validated before the first ring'

echo '"new-secret"' > work/new.json && chmod 600 work/new.json
chmod 700 "$app/private" && rm -r work/private
setfattr -n gov.approve -v 1 "$app"
exits 9 'R2: it waits for approval' roll --manual
ok 'which starts it from another host' quiet gov approve --mount "$(host 3)" 1
wait_for 10 state_is 1 app paused
remote rollout --status config/app
said '*+"new-secret"*old-name*-old-secret*' 'the author sees the diff'
remote cat config/app/new.json
said '"new-secret"' "and reads the new file by the canary's URL"
as_stranger() { as_user 5003 5003 gov rollout "$app" "$@"; }
like "$(as_stranger --status)" '*created file*new.json*removed directory*' 'so does a reader'
omits secret 0 'S1: without private contents' as_stranger --status --json
omits old-name 0 'S1: or names' as_stranger --status --json
nok 'R7: a reader cannot abort it' quiet as_stranger --abort
inode=$(stat -c %i "$canary/new.json")
ok 'the author finishes it' remote rollout --finish config/app
ok 'on all hosts' is_deployed
is "$(stat -c '%i %u' "$app/new.json")" "$inode 5001" "the new file is the canary's"

setfattr -x gov.approve "$app"
echo x > work/late && roll --manual --detach
ok 'other files stay writable in place' quiet gov put "$app/main" <<< two
setfattr -n gov.freeze -v '00:00 - 24:00' "$app/.."
nok 'R3: a freeze window holds the rollout' remote rollout --finish config/app
ok 'R7: but not its rollback' remote rollout --abort config/app
ok 'all hosts have one digest' wait_for 5 same 1 2 3
reloaders_done
