#!/usr/bin/env bash
# Account commands that would give or leave other access than their user expects.
# shellcheck source=tests/accounts/access.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/accounts/access.sh"
need curl
identity() { gov account list --json | jq -c "select(.account == \"$1\") | [.uid, .gid, .groups]"; }

like "$(try account ci 7001 --groups 1 --groups 2)" '2: *give --groups once*' 'a repeated list'
account ci 7001 --groups 2 > /dev/null
exits 2 'a repeated --path is refused' gov account set ci --path /a --path /b 2> err
exits 2 'also if abbreviated' gov account set ci --pat /a --pat / 2> err
exits 2 'remove refuses an option' gov account remove ci --groups 2 2> err
is "$(identity ci)" '[7001,2100007001,[2]]' 'and keeps the account'
like "$(try account twin 7001)" '0: *account ci also has uid 7001*' 'a shared uid gets a warning'
add_account admin 0
is "$(try account former 0 --groups 0,5)" '0: ' 'a second administrator does not'

fresh shop
for action in grant revoke; do
	like "$(try gov account $action ci "$S/")" "0: *gov access $action*" "$action of a directory"
done
is "$(cd "$M" && try gov account grant ci app/)" '0: ' 'an ordinary prefix gets no warning'

API=$(cluster web 1 | cut -d/ -f1-3)/api/v1
post() { curl -fsS -H 'Content-Type: application/json' "$API/$1" -d "${@:2}"; }
login=$(post login '{"account": "admin", "password": "admin-password"}' | jq -r .token)
post accounts/former '{"uid": 7002}' -H "Authorization: Bearer $login" > /dev/null
is "$(identity former)" '[7002,2100007002,[5]]' "a former administrator leaves root's group"

SUDO_USER=daemon SUDO_UID=$(id -u daemon) gov token create hers > /dev/null
env -u SUDO_USER -u SUDO_UID gov token create plain > /dev/null
is "$(gov token list | tr -s ' ' | cut -d ' ' -f 2-)" 'NAME OWNER EXPIRES ACCESS
hers user root never read-write (sudo daemon)
plain user root never read-write' 'a sudo token names its person, after the old columns'
is "$(gov token list --json | jq -c '[.uid, .sudo_uid]' | xargs)" "[0,$(id -u daemon)] [0,null]" \
    'and in a new JSON field'
done_testing
