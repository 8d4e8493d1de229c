#!/usr/bin/env bash
# S1: an account belongs only to the groups that it was given.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need curl setfacl
export GOV_STATE=$DIR/1/state no_proxy='*'
link=$(cluster web 1) && url=${link%%/\#*}
add() { quiet gov account add --no-password "$@"; }
gid_of() { gov account list --json | jq -r --arg name "$1" 'select(.account == $name).gid'; }
# by ACCOUNT ARGUMENTS...: runs gov with a new token
by() {
	env -u GOV_STATE GOV_URL="$url" \
	    GOV_API_TOKEN="$(gov token create "t$RANDOM$RANDOM" --account "$1" 2> /dev/null)" \
	    gov "${@:2}" 2> /dev/null
}
post() { curl -fs -H 'Content-Type: application/json' "${@:3}" -d "$2" "$url/api/v1/$1"; }
gov account add admin --uid 0 <<< 'long secret'
login=$(post login '{"account": "admin", "password": "long secret"}' | jq -r .token)
api() { post "$1" "$2" -H "Authorization: Bearer $login" > /dev/null; }
notices() { gov health --json | jq -r '.notices[] | select(.code == "account-group") | .text'; }

add ci --uid 3001
fresh team 700 && quiet gov access grant @3001 write "$d" && echo secret > "$d/key"
echo hello > "$config/public"
is "$(by ci cat config/public) $(by ci cat config/team/key)" 'hello ' \
    "S1: an account is not in the group that has its user ID's number"
add member --uid 3002 --groups 3001
is "$(by member cat config/team/key)" secret 'one that was given the group is'
fresh drop 777 && (umask 027 && by ci put config/drop/f <<< mine > /dev/null)
sync_host "$mount"
is "$(stat -c '%a %g' "$d/f") $(by member cat config/drop/f)" '640 2100003001 ' \
    'S1: two accounts do not share a group'
gov backup -m "$mount" backup.tar > /dev/null
like "$(tar --numeric-owner -tvf backup.tar)" '*3001/2100003001*' 'tar reads that group in a backup'

gov account set ci --uid 3005
is "$(gid_of ci)" 2100003005 'the group follows a new user ID'
add large --uid 1000000001 && add larger --uid 1037000001
is "$(gid_of large) $(gid_of larger)" '2111000001 2111000002' 'large user IDs get their own too'
add local --uid daemon
is "$(gid_of local) $(gid_of admin)" "$(id -g daemon) 0" "a local user's group is taken over"
add chosen --uid 3006 --gid 3100 --groups 3100
is "$(gid_of chosen)" 3100 '--gid chooses the group'
exits 2 'which must exist' add typo --uid 3007 --gid no-such-group

api accounts '{"account": "web", "uid": 50001}'
is "$(gid_of web)" 2100050001 'the HTTP API gives a private group too'
is "$(curl -fs -H "Authorization: Bearer $login" "$url/api/v1/accounts" | jq .free_uid)" 50002 \
    'and suggests a free user ID'
api accounts '{"account": "old", "uid": 3001, "gid": 3001}' # as older releases made it
api accounts/old '{"uid": 3001, "operator": true}'
is "$(by old cat config/team/key)" secret 'an existing account keeps its group'
api accounts/chosen '{"uid": 3008}'
is "$(gid_of chosen)" 3100 'a chosen group survives a new user ID'
api accounts '{"account": "moved", "uid": 3200, "gid": 3200}' && api accounts/moved '{"uid": 3201}'
is "$(gid_of moved)" 2100003201 "S1: the old user ID's group does not"

is "$(notices)" 'the account old has the primary group 3001, which has access to /config/team' \
    'gov health names the account in a group with access'
ok 'without failing' quiet gov health
read -ra remedy < <(sed -n "s/.*run '\(gov account set[^']*\)'.*/\1/p" said)
"${remedy[@]}"
nok 'its command moves the account' by old cat config/team/key
is "$(notices)" '' 'which ends the notice'

add idle --uid 3300 --gid 3300 && fresh own && install -m 640 -o 3300 -g 3300 /dev/null "$d/f"
is "$(notices)" '' "an account's own files are no reason for a notice"
chown root "$d/f"
like "$(notices)" '*idle*has access to /config/own/f' "another user's are"
rm "$d/f" && setfattr -n gov.approve -v '1 from 3300' "$d"
like "$(notices)" '*idle*has access to /config/own' 'and so is an approval rule'
gov account set idle --gid daemon
like "$(notices)" '*idle*is the group daemon' 'or a name in /etc/group'
is "$(as 3300 3300 ./gov health --json | grep -c account-group)" 0 'only root sees that'
gov account set idle --groups daemon
is "$(notices)" '' 'a group that was given is no accident'
done_testing
