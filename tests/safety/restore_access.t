#!/usr/bin/env bash
# A restore brings the content back, but returns revoked access only on request.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need curl setfacl
export GOV_STATE=$DIR/1/state no_proxy='*'
reads() { as "$1" "$1" cat "$2" &> /dev/null; } # UID FILE
save() { gov backup -m "$mount" backup.tar > /dev/null && good=$(rev 1); }
revoke() { setfacl -R -x u:4003,d:u:4003 "$d"; }
shared() { fresh "$1" 700 && gov access grant 4003 read "$d" > /dev/null && echo good > "$d/f"; }

for route in history backup; do
	shared "$route"
	(umask 077 && echo secret > key) && install -m 600 -g 4004 key "$d/key"
	save
	if [ $route = history ]; then from=(--to "$good"); else from=(--from backup.tar); fi
	revoke
	echo bad > "$d/f" && echo opened > "$d/key" && chmod 644 "$d/key"
	ok "$route: a dry run succeeds" quiet gov restore -n "${from[@]}" "$d"
	said '*user 4003 would regain access*' 'and warns'
	exits 1 'S2: the restore is incomplete' quiet gov restore "${from[@]}" "$d"
	said '*user 4003 would regain access*--with-access*' 'and names the user and the option'
	is "$(cat "$d"/{f,key} | xargs)" 'good secret' 'the content is back'
	nok 'S1: the removed user stays out' reads 4003 "$d/f"
	is "$(stat -c %a "$d/key")" 600 'S1: a key that was opened is closed again'
	exits 1 'S2: a repetition is no success either' quiet gov restore "${from[@]}" "$d"
	echo bad > "$d/f"
	quiet gov restore --confirm 1h "${from[@]}" "$d"
	said '*would regain access*gov confirm --rev*' 'a timed rollback is still announced'
	quiet gov confirm "$d"
	ok '--content-only accepts that' quiet gov restore --content-only "${from[@]}" "$d"
	ok '--with-access restores everything' quiet gov restore --with-access "${from[@]}" "$d"
	ok 'so the user reads again' reads 4003 "$d/f"
done
exits 2 'the two options exclude each other' \
    quiet gov restore --with-access --content-only --to "$good" "$d"

shared deleted && chmod o+x "$d" && save && rm "$d/f" && revoke
exits 1 'a deleted file returns' quiet gov restore --to "$good" "$d/f"
is "$(cat "$d/f") $(reads 4003 "$d/f" || echo closed)" 'good closed' \
    'S1: without the entry that its directory has lost'

shared rebuilt && save && rm -r "$d" && fresh rebuilt 711
exits 1 'so does one whose directory was made again' quiet gov restore --to "$good" "$d/f"
nok 'S1: without the entry that the new directory lacks' reads 4003 "$d/f"

fresh replaced 700 && echo good > "$d/f" && chown 4005 "$d/f" && save
rm -r "$d" && install -d -m 775 -g 4004 "$d" && echo bad > "$d/f"
exits 1 'a private directory was replaced by a shared one' quiet gov restore --to "$good" "$d"
is "$(cat "$d/f") $(stat -c %a "$d")" 'good 700' 'S1: its content returns, and it is private again'
chown 4006 "$d" && echo bad > "$d/f"
exits 1 "S1: it does not return into another user's directory" quiet gov restore --to "$good" "$d"
said '*was private*--with-access*' 'and the refusal names the option'

fresh hardened && install -m 600 -o 4005 -g 4005 key "$d/f" && save
for source in "--to=$good" --from=backup.tar; do
	chown root "$d/f" && chmod 640 "$d/f" && echo bad > "$d/f"
	quiet gov restore "$source" "$d"
	is "$(as 4005 4005 cat "$d/f")" secret "${source%=*}: a former owner reads by its group"
done

fresh undo && mkdir new && echo good > new/f && quiet gov apply new "$d" && chmod 600 "$d/f"
ok 'without --to, a chmod is undone' quiet gov restore "$d/f"
is "$(stat -c %a "$d/f")" 644 'as asked'

link=$(cluster web 1) && token=$(gov token create test 2> /dev/null)
post() { # JSON fields
	curl -s -H "Authorization: Bearer $token" -H 'Content-Type: application/json' \
	    -d "{\"path\": \"config/api\"${1:+, $1}}" "${link%%/\#*}/api/v1/restore"
}
shared api && save && revoke && echo bad > "$d/f"
like "$(post "\"to\": $good")" '*user 4003 would regain access*' 'the HTTP API names the user'
sync_host "$mount"
is "$(cat "$d/f") $(reads 4003 "$d/f" || echo closed)" 'good closed' 'S1: and follows the same rule'
post "\"to\": $good, \"content_only\": false" > /dev/null && sync_host "$mount"
ok 'unless the request asks for the access' reads 4003 "$d/f"

# A revocation between a proposed restore and its approval.
fresh proposed 777
echo good > "$d/f" && chown 4001 "$d/f" && chmod 600 "$d/f" && setfacl -m u:4003:r "$d/f"
good=$(rev 1)
echo bad > "$d/f" && setfacl -m u:4002:r "$d/f" && setfattr -n gov.approve -v 1 "$d"
propose() { exits 9 "$1" quiet as 4001 4001 ./gov restore --with-access --to "$good" "$d/f"; }
propose 'a restore becomes a proposal'
setfattr -x gov.approve "$d" && setfacl -x u:4003 "$d/f" && setfattr -n gov.approve -v 1 "$d"
nok 'which is stale after a revocation' quiet gov approve 1
said "*repeat the command*'gov reject -m stale 1'" 'the refusal recommends no merge'
like "$(gov proposals 1)" "*repeat the command*'gov reject -m stale 1'*" 'nor does the proposal'
ok 'its author withdraws it' quiet as 4001 4001 ./gov reject -m stale 1
nok 'S1: so the revocation lasts' reads 4003 "$d/f"
propose 'it can be proposed again'
quiet gov approve 2 && sync_host "$mount"
is "$(cat "$d/f")" good 'and approved'

# The same for a deleted file.
restore_as_owner() { quiet as 4001 4001 ./gov restore --to "$good" "$@" "$d/f"; }
fresh proposed-deleted 711 && chown 4001 "$d" && setfacl -m u:4003:rx,d:u:4003:rx "$d"
as 4001 4001 sh -c "echo good > $d/f" && chmod o= "$d/f" && setfacl -m u:4003:r "$d/f"
good=$(rev 1)
rm "$d/f" && setfattr -n gov.approve -v 1 "$d"
exits 9 "so does a deleted file's" restore_as_owner
setfattr -x gov.approve "$d" && revoke && setfattr -n gov.approve -v 1 "$d"
nok "S1: which is stale after a revocation in the file's directory" quiet gov approve 3

fresh proposed-timed && chown 4001 "$d"
as 4001 4001 sh -c "echo good > $d/f && setfacl -m u:4003:r $d/f"
good=$(rev 1)
as 4001 4001 sh -c "rm $d/f && mkdir $d/f && echo new > $d/f/z"
setfattr -n gov.approve -v 1 "$d"
exits 9 'a timed restore replaces a directory' restore_as_owner --with-access --confirm 1h
quiet gov approve 4
is "$(sync_host "$mount" && cat "$d/f")" good 'after its approval'
quiet gov confirm --undo --rev "$(rev 1)" "$d"
is "$(sync_host "$mount" && cat "$d/f/z")" new 'and its rollback returns the whole directory'

last_proposal() { gov proposals --all | awk 'END { print $1 }'; }
approve() { quiet gov approve "$(last_proposal)"; }
# unruled DIR COMMAND...
unruled() { setfattr -x gov.approve "$1" && "${@:2}" && setfattr -n gov.approve -v 1 "$1"; }
# Also sets the rule.  The file belongs to user 4001, and user 4003 reads it.
owned() {
	fresh "$1" && chown 4001 "$d"
	as 4001 4001 sh -c "umask 077 && echo good > $d/f && setfacl -m u:4003:r $d/f" && save
	chmod 644 backup.tar && setfattr -n gov.approve -v 1 "$d"
}

# The root takes no rule, so the second operand makes this restore a proposal.
top=$mount/top && setfacl -m u:4001:rwx,u:4003:rwx "$mount"
as 4001 4001 sh -c "mkdir -m 700 $top && echo good > $top/f && setfacl -m u:4003:rwx $top"
owned proposed-top && rm -r "$top" && unruled "$d" rm "$d/f"
exits 9 'the restore of a deleted top-level directory is proposed' restore_as_owner "$top"
setfacl -x u:4003 "$mount"
like "$(gov proposals | tail -1)" '* stale *' 'a revocation on the root makes it stale'
nok 'S1: so it cannot be approved' approve
setfacl -m u:4003:rwx "$mount" && mkdir "$mount/neighbour"
ok 'a new neighbour is no obstacle' approve
is "$(sync_host "$mount" && cat "$top/f")" good 'and the directory returns'
setfacl -b "$mount"

owned proposed-linked
unruled "$d" sh -c "echo bad > $d/f && ln $d/f $d/alias && setfacl -m u:4002:r $d/f"
exits 9 'a proposed restore removes a hard link' \
    quiet as 4001 4001 ./gov restore --with-access --to "$good" "$d"
unruled "$d" setfacl -x u:4003 "$d/f"
nok "S1: and is stale after a revocation on the file's other name" approve
unruled "$d" setfacl -m u:4003:r "$d/f" && approve
is "$(sync_host "$mount" && ls "$d") $(cat "$d/f")" 'f good' 'but applies with the same access'

# The newer link is the file's first name, and is removed before the file is written.
owned relinked
unruled "$d" sh -c "cd $d && mkdir a m && mv f m && chown 4001 a m" && good=$(rev 1)
relink() { echo bad > "$d/m/f" && ln "$d"/{m/f,a/link}; }
unruled "$d" relink
unruled "$d" quiet gov restore --confirm 1h --to "$good" "$d"
is "$(cat "$d/m/f") $(ls "$d/a")" 'good ' 'S2: a timed restore writes the name that stays'

quiet gov confirm "$d"
unruled "$d" relink && unruled "$d" setfacl -m u:4002:r "$d/m/f"
exits 9 'a proposed restore removes that link too' \
    quiet as 4001 4001 ./gov restore --with-access --to "$good" "$d"
unruled "$d" setfacl -x u:4003 "$d/m/f"
nok 'S1: and is stale after a revocation on the file' approve

owned proposed-backup
unruled "$d" sh -c "echo bad > $d/f && setfacl -m u:4002:r $d/f"
restore_backup() {
	exits 9 "$1" quiet as 4001 4001 ./gov restore --with-access --from backup.tar "$d"
}
restore_backup 'a restore from a backup is proposed'
unruled "$d" setfacl -x u:4003 "$d/f"
nok 'S1: and is stale after a revocation' approve
unruled "$d" setfacl -m u:4003:r "$d/f"
restore_backup 'it can be proposed again'
ok 'and approved' approve

owned proposed-rollback && unruled "$d" sh -c "rm $d/f && setfacl -m u:4002:rx,u:4003:rx $d"
exits 9 'a timed restore depends on a directory' restore_as_owner --confirm 1h
approve && sync_host "$mount" && timed=$(rev 1)
unruled "$d" setfacl -x u:4002 "$d"
ok 'its rollback succeeds' quiet gov confirm --undo --rev "$timed" "$d"
is "$(sync_host "$mount" && ls "$d"; getfacl -np "$d" | grep -c 4002)" 0 \
    "S1: and keeps a revocation in that directory"

# Too large for one commit, and no longer in history.
shared large && chmod o+x "$d"
for i in 1 2 3 4 5 6; do head -c 900K /dev/urandom > "$d/$i"; done
save && cp -r "$d" old && revoke
for i in 1 2 3 4 5 6; do echo bad > "$d/$i"; done
quiet gov forget -f "$d/1"
exits 1 'S1: a large restore from a backup is refused' quiet gov restore --from backup.tar "$d"
said '*user 4003 would regain access*--with-access*' 'with its cause'
is "$(cat "$d/1") $(find "$config" -maxdepth 1 -name '.gov-restore-*')" 'bad ' 'and leaves nothing'
ok 'unless the access is wanted' quiet gov restore --with-access --from backup.tar "$d"
ok 'which restores the content' diff -r old "$d"
ok 'and the access' reads 4003 "$d/f"

shared parts && mkdir "$d/sub" && chmod o+x "$d" "$d/sub"
for i in $(seq 19); do head -c 900K /dev/zero > "$d/sub/$i"; done
good=$(rev 1) && rm -r "${d:?}"/* && revoke
exits 1 'a restore in parts is incomplete too' quiet gov restore --parts --to "$good" "$d"
is "$(find "$d" -type f | wc -l) $(getfacl -Rnp "$d" | grep -c 4003)" '20 0' \
    'S1: every file returns, but no entry of the removed user'
done_testing
