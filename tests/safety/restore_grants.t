#!/usr/bin/env bash
# S1: a restore undoes no grant and no revocation unasked, and takes no teammate's save for one.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need curl setfacl
export GOV_STATE=$DIR/1/state no_proxy='*'
member() { setpriv --reuid "$1" --regid "$1" --groups 4100 "${@:2}"; }
seen_by() { as "$1" "$1" cat "$2" 2> /dev/null || echo closed; } # UID FILE
save() { rm -f backup.tar && gov backup -m "$mount" backup.tar > /dev/null && good=$(rev 1); }
revoke() { quiet gov access revoke 4003 "$1"; }
# The group 4100 writes, and the service 4003 reads.
team() {
	fresh "t$((n += 1))" 700
	quiet gov access grant @4100 write "$d" && quiet gov access grant 4003 read "$d"
	member 4001 sh -c "echo good > $d/f"
}
n=0
gov account add service --uid 4003 --no-password # so that its groups are known

for route in history backup; do
	restore() {
		if [ $route = history ]; then
			quiet gov restore --to "$good" "$@" "$d"
		else
			quiet gov restore --from backup.tar "$@" "$d"
		fi
	}
	team && save && echo bad > "$d/f" && quiet gov access grant 4004 read "$d"
	ok "$route: a dry run across a grant succeeds" restore -n
	said '*content will return*user 4004 would lose a later grant*' 'and warns'
	exits 1 'the restore exits 1' restore
	said '*the content is back*were kept*user 4004*--with-access*--content-only*' \
	    'and says what is back, what was kept, and how to go on'
	nok 'but not that anything was skipped' grep -q 'skipped\|in part' said
	is "$(seen_by 4004 "$d/f")" good 'S1: the grant stays'
	restore -n --with-access
	said '*these lose access: user 4004' 'a preview names who would lose access'
	ok '--with-access undoes the grant' restore --with-access
	is "$(seen_by 4004 "$d/f")" closed 'as it said'

	team && save && echo bad > "$d/f" && quiet gov access grant 4003 write "$d"
	exits 1 'a step from read to write is a grant' restore
	ok 'which stays' as 4003 4003 test -w "$d/f"

	team && save && member 4002 sed -i s/good/bad/ "$d/f"
	ok "a teammate's save is no revocation" restore
	is "$(seen_by 4003 "$d/f") $(stat -c %u "$d/f") $(grep -c access said)" 'good 4001 0' \
	    'and changes the access of nobody'
	team && save && echo bad > "$d/f" && chown 4002 "$d/f"
	exits 1 'S1: a chown is one' restore

	team && install -m 600 -o 4003 <(echo key) "$d/key" && save
	echo bad > "$d/new" && mv "$d/new" "$d/key"
	exits 1 'S1: a key does not return into a shared file' restore
	said '*/key was private then*--with-access*' 'the refusal names the way out'
	exits 1 'S1: nor with --content-only' restore --content-only
	is "$(< "$d/key")" bad 'and changes nothing'
	restore --with-access
	is "$(seen_by 4003 "$d/key") $(member 4002 cat "$d/key" 2> /dev/null)" 'key ' \
	    'which brings the key back, as a private one'

	fresh "t$((n += 1))" && chgrp 4100 "$d" && chmod 2775 "$d"
	member 4001 sh -c "umask 027 && echo good > $d/f" && save
	member 4002 sed -i s/good/bad/ "$d/f"
	ok "a teammate who has saved a group's file is no stranger" restore --content-only
	echo bad > "$d/f" && chown 4005 "$d/f" && chgrp 4005 "$d/f"
	exits 1 'S1: but a user who was given the file is' restore --content-only

	team && install -m 600 <(echo key) "$d/key" && save && quiet gov access grant 4004 read "$d"
	echo bad > "$d/key" && chmod 644 "$d/key"
	exits 1 'a key was opened after a grant' restore
	is "$(< "$d/key") $(stat -c %a "$d/key") $(seen_by 4004 "$d/f")" 'key 600 good' \
	    'S1: it is closed again, and the grant stays'

	fresh "t$((n += 1))" 2775 && chgrp 4100 "$d"
	install -m 640 -g 4003 <(echo key) "$d/key" && save
	rm "$d/key" && echo bad > "$d/key" && setfacl -m u:4004:r "$d/key"
	exits 1 "a service's key was replaced by a file of the team" restore
	is "$(< "$d/key")" bad 'S1: and does not return into that file'

	fresh "t$((n += 1))" && install -m 600 <(echo key) "$d/key" && save
	echo bad > "$d/key" && setfacl -m u:4004:r "$d/key"
	exits 1 'a private file was granted by name' restore
	is "$(seen_by 4004 "$d/key")" key 'and that grant stays in effect'
done

# The key's owner may not undo the grant on the directory, so only content could return.
team && member 4001 sh -c "echo key > $d/key && chmod 600 $d/key" && save
member 4002 sh -c "echo bad > $d/new && mv -f $d/new $d/key"
quiet gov access grant 4004 read "$d"
by_owner() { quiet member 4001 ./gov restore --to "$good" "$@" "$d"; }
exits 1 "S1: a user's key does not return into a teammate's file" by_owner
said '*/key was private then*--with-access*--publish*' 'the refusal names both options'
exits 1 'S1: nor if the old access is wanted, but cannot return' by_owner --with-access
by_owner --publish
is "$(< "$d/key")" key '--publish accepts the new readers'

team && save && revoke "$d" && rm -r "$d"
exits 1 'S1: a path that was restricted and then deleted is not reopened' \
    quiet gov restore --to "$good" "$d"
said "*user 4003 would regain access to /config/t$n*--with-access*" 'the refusal names the user'
exits 1 'S1: nor with --content-only' quiet gov restore --content-only --to "$good" "$d"
ok '--with-access brings it back' quiet gov restore --with-access --to "$good" "$d"

team && mkdir "$d/sub" release && echo good > "$d/sub/f" && echo bad > release/f
quiet gov apply release "$d/sub" && revoke "$d/sub"
for path in "$d" "$d/sub"; do
	exits 1 "S1: an undo of ${path#"$config"/} does not take a revocation for the bad change" \
	    quiet gov restore "$path"
	said '*revoked access of user 4003*--with-access*gov restore --to*' 'and offers both'
done
read -ra offered < <(sed -n 's/.*after revision [0-9]*: //p' said)
quiet "${offered[@]}"
is "$(< "$d/sub/f") $(seen_by 4003 "$d/sub/f")" 'good closed' 'its first command returns only the content'
team && revoke "$d" && quiet gov restore --with-access "$d"
is "$(seen_by 4003 "$d/f")" good '--with-access undoes the revocation'
team && quiet gov access grant 4004 read "$d"
ok 'a grant is undone without an option' quiet gov restore "$d"
is "$(seen_by 4004 "$d/f")" closed 'as asked'

link=$(cluster web 1) && token=$(gov token create test 2> /dev/null)
by_api() {
	curl -fs -H "Authorization: Bearer $token" -H 'Content-Type: application/json' \
	    -d "{\"path\": \"${1#"$mount"/}\"}" "${link%%/\#*}/api/v1/restore" && sync_host "$mount"
}
by_url() { env -u GOV_STATE GOV_API_TOKEN="$token" gov undelete --url "${link%%/\#*}" "${1#"$mount"/}"; }
with_edit() { echo bad > "$d/other" && { gov restore "$1" "$d/other" || :; }; }
for undelete in 'gov undelete' 'gov restore' by_api by_url with_edit; do
	team && echo good > "$d/other" && chmod o+x "$d" && rm "$d/f"
	setfacl -R -x u:4003,d:u:4003 "$d" && setfacl -R -m u:4004:rX,d:u:4004:rX "$d"
	# shellcheck disable=SC2086
	ok "$undelete brings a file back" quiet $undelete "$d/f"
	sync_host "$mount"
	is "$(seen_by 4003 "$d/f") $(seen_by 4004 "$d/f")" 'closed good' \
	    "S1: with its directory's later revocation and grant"
done

team && chown 4001 "$d" && save && echo bad > "$d/f" && quiet gov access grant 4004 read "$d"
setfattr -n gov.approve -v 1 "$d"
exits 9 'a proposal across a grant exits 9' quiet member 4001 ./gov restore --to "$good" "$d"
said '*content will return*user 4004 would lose*proposal 1*' 'and says what it leaves out'
quiet gov approve 1 && sync_host "$mount"
is "$(seen_by 4004 "$d/f")" good 'S1: its approval keeps the grant'

# The account's private group must not let it back in after its grant has ended.
gov account add ci --uid 4010 --no-password
fresh former 711 && setfacl -m u:4010:rwx "$d"
as 4010 2100004010 sh -c "umask 027 && echo good > $d/f" && rm "$d/f" && setfacl -x u:4010 "$d"
quiet gov undelete "$d/f"
is "$(< "$d/f") $(as 4010 2100004010 cat "$d/f" 2> /dev/null)" 'good ' \
    "S1: a revoked account does not read its undeleted file by its group"

# A timed rollback.  The second file has inherited an entry, which setfacl unmasks.
timed_grant() {
	quiet gov put --confirm 1h "$d/key" <<< bad && setfacl -m u:4004:r "$d/key"
	quiet gov confirm --undo "$d"
}
fresh timed && install -m 600 <(echo key) "$d/key" && timed_grant
is "$(seen_by 4004 "$d/key")" key "H6: a timed rollback keeps a later grant on root's private file"
said '*new readers*user 4004*' 'S1: and names that user'
team && echo key > "$d/key" && chmod 600 "$d/key" && timed_grant
is "$(< "$d/key") $(seen_by 4003 "$d/key")" 'key closed' 'S1: but opens no older entry'
done_testing
