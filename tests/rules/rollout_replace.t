#!/usr/bin/env bash
# gov rollout --replace and --dry-run.  h1 is the canary.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/rules/rollouts.sh
. "$GOV_SRC/tests/rules/rollouts.sh"
need_mounts
need jq setpriv
patient_up 2
chmod 755 "$tmp"
cd "$tmp" || exit
wait_for 10 gov token --state "$(state 1)" create level13 --validate > /dev/null
app=$(on 1 app)
mkdir app
echo 0 | tee app/f.json > app/g.json
gov apply app "$app" > /dev/null
chmod -R a+w "$app"
setfattr -n gov.check -v '*.json: json' "$app"

rollout=(gov rollout --rings 'host=h1,all' --manual --detach)
# roll UID CONTENT [OPTION...]
roll() { echo "$2" > app/f.json && quiet as_user "$1" 5000 "${rollout[@]}" "${@:3}" "$app" app; }
shows() { is "$(versions app/f.json 1 2)" "$@"; }

ok '--replace needs no open rollout' roll 5001 1 --replace
before=$(rev 1)
exits 4 'without it, an open rollout blocks the next' roll 5001 2
exits 4 "another user's rollout is not replaced" roll 5002 2 --replace
exits 4 'not even by the committed files' roll 5002 0 --replace
exits 1 'an invalid change is refused' roll 5001 '{' --replace
said '*f.json*' 'by the validator'
exits 2 'and so is an empty ring' roll 5001 2 --replace --rings nobody
ok 'a dry run passes beside the open rollout' roll 5001 2 --replace --dry-run
said '*-0*+2*' 'with a diff from the committed files'
exits 1 'and finds an invalid file' roll 5001 '{' --replace --dry-run
exits 4 'a dry run that could not validate fails' roll 5002 '{' --replace --dry-run
exits 2 'a pipe cannot be read twice' quiet "${rollout[@]}" --replace "$app/f.json" <(echo 2)
is "$(rev 1)" "$before" 'none of these has made a revision'
shows '1 0' 'or moved the canary'

setfattr -n gov.freeze -v Mon-Sun "$app"
ok 'a freeze window does not fail a dry run' roll 5001 2 --replace --dry-run
exits 1 'or hide an invalid file' roll 5001 '{' --replace --dry-run
nok 'but it refuses the replacement' roll 5001 2 --replace
shows '1 0' 'before anything is rolled back'
setfattr -x gov.freeze "$app"

echo 2 > app/g.json
ok 'a valid change replaces the rollout' roll 5001 2 --replace
shows '2 0' 'and starts at the canary'
exits 4 'a rollout with files outside the target stays' \
    quiet as_user 5001 5000 "${rollout[@]}" --replace "$app/f.json" app/f.json
echo 0 > app/g.json
ok 'the committed files replace it too' roll 5001 0 --replace
shows '0 0' 'which only rolls back'

SUDO_USER=ann SUDO_UID=5001 roll 0 3
SUDO_USER=bob SUDO_UID=5002 exits 4 'people behind sudo are told apart' roll 0 0 --replace
SUDO_USER=ann SUDO_UID=5001 ok 'and recognized' roll 0 0 --replace

rollout=(gov rollout --r 'host=h1,all' --manual --d --de)
ok '--r, --d and --de still abbreviate --rings and --detach' roll 0 4
shows '4 0' 'and start the rollout'

mkdir growing "$(on 1 outside)"
echo 0 | tee growing/f > "$(on 1 outside/moved)"
gov apply growing "$(on 1 growing)" > /dev/null
echo 1 > growing/added
quiet gov rollout --rings 'host=h1,all' --manual --detach --delete "$(on 1 growing)" growing
sync_host "$(host 2)"
like "$(mv "$(on 2 outside/moved)" "$(on 2 growing/added)" 2>&1)" '*busy*' \
    'R11: no file moves to a name that a rollout adds'
ok 'R11: but to another name of that directory' mv "$(on 2 outside/moved)" "$(on 2 growing)"
done_testing
