#!/usr/bin/env bash
# Apollo namespaces with validators, rollouts, backups and required access keys.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/apollo/helpers.sh"
need_mounts
need curl jq python3
patient_up 2
top=$(host 1)/apollo
file=$top/shop/default/application.properties
served() { get 2 configfiles/shop/default/application; }
mkdir -p "${file%/*}"
echo v=1 > "$file"
apollo_up
is "$(served)" v=1 'files that predate the gateway are served'

setfattr -n gov.check -v '*.properties: java-properties' "$top"
like "$(gov put "$file" <<< 'v=C:\users' 2>&1)" '*line 1*four hexadecimal digits*' \
    'the validator rejects a file that could not be served'
gov backup --state "$(state 1)" "$tmp/backup.tar" > /dev/null
ok 'and accepts a valid one' gov put "$file" <<< v=2 > /dev/null

id=$(poll 1 -1 | jq '.[0].notificationId')
echo v=3 > "$tmp/new"
like "$(gov rollout -r 50%,all --manual --detach "$file" "$tmp/new" 2>&1)" '*gray release*' \
    "a rollout is refused, because no ring would test it"
gov put "$file" < "$tmp/new"
is "$(poll 2 "$id" | jq length) $(served)" '1 v=3' 'P2: clients are notified of a commit'

rm -r "$top/shop"
id=$(poll 1 1 | jq '.[0].notificationId')
gov restore --from "$tmp/backup.tar" "$top/shop" > /dev/null
is "$(poll 2 "$id" | jq length) $(served)" '1 v=1' 'P2: and of a restore from a backup'

apollo_kill 2
echo 'apollo_auth = password' >> "$DIR/2/govfs.conf"
apollo_up
like "$(served)" '*401*requires an access key*' 'P4: apollo_auth refuses applications without keys'
done_testing
