#!/usr/bin/env bash
# A first ring without a reloader, a dry run during a freeze, and a rollout's removed account.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setfacl setpriv
reloaders_up 2
wait_for 10 uses_newest_level 1
umask 022
cd "$tmp" || exit
app=$(on 1 app)
mkdir "$app" work && echo old > "$app/f" && echo new > work/f
roll() { gov rollout --delete "$app" work --manual "$@"; }
abort() { quiet gov rollout --abort "$app"; }

omits warning 0 'a path without reloaders gets no warning' roll --rings 10%,all --dry-run
sync_host "$(host 2)"
spawn gov reload --name app "$(on 2 app)" -- true
await_states app h2:loaded
warning='*warning: the first ring (10%) does not test*host=h2*'
quiet roll --rings 10%,all --dry-run
said "$warning" 'a dry run warns if only later rings have a reloader'
ok 'the rollout still starts' quiet roll --rings 10%,all --detach --replace
said "$warning" 'with that warning'
is "$(grep -c 'does not test' out)" 1 'once'
like "warning: $(field 1 app .warning)" "$warning" 'which its status has too, for the console'
quiet gov rollout --status "$app"
said "$warning" 'and for a colleague who promotes it'
is "$(versions app/f 1 2)" 'new old' 'the rings stay as they are'
abort
timed() { quiet gov rollout --delete "$app" work --wait 1h --detach "$@"; }
exits 1 'a rollout that nobody judges is refused' timed --rings 10%,all
said '*nothing would test /config/app/f: h2 *--health-check*' 'with the file and the remedy'
exits 1 'also in a dry run' timed --rings 10%,all --dry-run
is "$(versions app/f 1 2)" 'old old' 'and changes nothing'
ok 'it starts with a reloader in the first ring' timed --rings host=h2,all
abort
mkdir "$app.2" && echo old > "$app.2/f" && cp "$GOV" gov && chmod 755 .
spawn setpriv --reuid 3003 --regid 3003 --clear-groups ./gov reload --name reader "$app.2" -- true
await_states app.2 h1:loaded
app=$app.2 exits 1 "a reader's reloader tests nothing" timed --rings all
ok 'and has no veto' quiet gov rollout "$app.2" work --rings all --wait 1s --health-check true
touch work/added
quiet roll --rings 10%,all --dry-run
said "$warning" 'a new file gets the warning too'
for rings in host=h2,all all; do
	omits warning 0 "the rings $rings get none" roll --rings $rings --dry-run
done

# ---- the check of a pull request ----
gov attr "$app" gov.check '*.json: json' && gov freeze -m incident "$app"
echo '{' > work/a.json
exits 1 'during a freeze, a dry run fails for an invalid file' quiet roll --rings all -n --replace
said '*a.json*' 'which it names'
echo '{}' > work/a.json
ok 'and passes a valid change' quiet roll --rings all -n --replace
exits 1 'which cannot start' quiet roll --rings all --detach --replace
is "$(ls "$app") $(cat "$app/f")" 'f old' 'so the frozen files stay'
gov thaw "$app"

# ---- a removed account ----
url=http://$(cluster web 1 | cut -d/ -f3)
quiet gov account add ci --uid 3001 --no-password --path "$app" --mount "$(host 1)"
quiet gov account add other --uid 3002 --no-password --mount "$(host 1)"
setfacl -R -m u:3001:rwX,d:u:3001:rwX "$app"
token=$(gov token create deploy --account ci --mount "$(host 1)" 2> /dev/null)
GOV_URL=$url GOV_API_TOKEN=$token quiet gov rollout --delete "$app" work --rings host=h2,all \
    --manual --detach
quiet gov account remove other --mount "$(host 1)"
ok "the removal of another account leaves an account's rollout" wait_for 10 state_is 1 app paused
quiet gov account remove ci --mount "$(host 1)"
ok 'the removal of its own rolls it back' wait_for 10 state_is 1 app rolled_back
like "$(field 1 app .text)" '*its account was removed*' 'and says so'
is "$(versions app/f 1 2)" 'old old' 'on the canary too'

# ---- a host that leaves ----
n=$(cluster add observer)
sync_host "$(host "$n")"
quiet gov rollout --delete "$(on "$n" app)" work --rings host=h2,all --manual --detach
cluster remove "$n"
wait_for 10 state_is 1 app paused
ok 'a rollout finishes after its host has left' quiet gov rollout --finish "$app"
ok 'all hosts have one digest' wait_for 5 same 1 2
reloaders_done
