#!/usr/bin/env bash
# S3: a restore does only what was named, and whoever deletes a file can restore it.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
# shellcheck source=tests/zookeeper/helpers.sh
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need python3 setfacl

for keep in off 0; do
	fresh "keep-$keep"
	mkdir "$d/secrets"
	setfattr -n gov.keep -v "$keep" "$d/secrets"
	echo good > "$d/conf"
	before=$(rev 1)
	echo bad > "$d/conf"
	echo key > "$d/secrets/new"
	exits 3 "S3: a restore deletes nothing below gov.keep=$keep" \
	    quiet gov restore --to "$before" "$d"
	quiet gov restore --to "$before" "$d/conf"
	is "$(cat "$d/conf" "$d/secrets/new" | xargs)" 'good key' "the others are restored by name"
done

fresh team 2775
chgrp 4100 "$d"
install -d -o 4001 -g 4100 -m 2775 "$d/sub"
install -o 4001 -g 4100 -m 664 /dev/stdin "$d/sub/shared" <<< shared
install -o 4001 -g 4200 -m 4764 /dev/stdin "$d/foreign" <<< foreign
install -o 4001 -g 4100 -m 600 /dev/stdin "$d/private" <<< private
teammate() { quiet as 4002 4100 "$@"; }
before=$(rev 1)
teammate rm -rf "$d"/*
ok "S3: a teammate restores what they deleted" \
    teammate ./gov restore --to "$before" "$d/sub" "$d/foreign"
is "$(stat -c %u:%g:%a "$d/sub" "$d/sub/shared" | xargs)" '4002:4100:2775 4002:4100:664' \
    "and becomes its owner"
is "$(stat -c %u:%g:%a "$d/foreign")" 4002:4100:744 "S1: another group gains nothing"
exits 1 "S1: an unreadable file is not restored" teammate ./gov undelete "$d/private"

fresh team-acl 755
setfacl -m g:4100:rwx "$d"
install -o 4001 -g 4200 -m 664 /dev/stdin "$d/shared" <<< shared
setfacl -m g:4100:rw "$d/shared"
quiet as 4002 4100 rm "$d/shared"
quiet as 4002 4100 ./gov undelete "$d/shared"
is "$(getfacl -cnp "$d/shared" | xargs)" \
    'user::rw- group::r-- group:4100:rw- mask::rw- other::r--' \
    "S3: a restored file keeps the team's ACL entry, and its new group gains nothing"

fresh validated
setfattr -n gov.check -v json "$d"
quiet gov put --confirm 1h "$d/new" <<< 1
quiet gov confirm --undo "$d"
exits 1 "invalid content is rejected after a rollback" quiet gov put "$d/new" <<< '{'
nok "S3: which does not bring back the file that was rolled back" test -e "$d/new"

gateway_up
client "c.create('/app', b''); c.create('/app/conf', b'good')
other = Client(gateway); other.auth('anna:pw'); other.create('/app/order', b'1')
c.set('/app/conf', b'bad')"
quiet gov restore "$mount/zk/app"
is "$(cat "$mount/zk/app/conf") $(cat "$mount/zk/app/order")" 'good 1' \
    "S3: a restore does not group the requests of a gateway's clients"

client "c.create('/value', b'first')"
before=$(rev 1)
client "c.set('/value', b'second'); c.create('/value/child', b'kept')"
value=$mount/zk/value/%data
exits 1 "a moved value has no preview, not a wrong one" quiet gov restore -n --to "$before" "$value"
quiet gov restore --to "$before" "$value"
is "$(cat "$value") $(cat "$mount/zk/value/child")" 'first kept' \
    "S3: a value is restored from before its key had children"
done_testing
