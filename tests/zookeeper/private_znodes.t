#!/usr/bin/env bash
# A znode with a private ACL stays private: below a grant, and when its file is replaced.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need getfattr python3 setfacl setpriv
patient_up 1
gateway_up
export GOV_STATE=$DIR/1/state
zk=$(host 1)/zk team=$(host 1)/zk/team
private="[(31, 'digest', digest('anna:pw'))]" open="[(31, 'world', 'anyone')]"
quiet() { "$@" > /dev/null; }
ask() { client "$1" && sync_host "$zk"; }
set_acl() { ask "for path in '${*:2}'.split(): c.set_acl(path, $1)"; } # ACL PATH...
# readable_by UID: those of the team's files that the user reads
readable_by() {
	for file in born leaf parent/%data parent/child; do
		setpriv --reuid "$1" --regid "$1" --clear-groups cat "$team/$file" &> /dev/null &&
		    echo "$file"
	done | xargs
}

install -d -m 700 "$zk" "$team" && chmod 755 "$zk" && quiet gov access grant 4001 read "$team"
ask "c.create('/team/born', b'1', acl=$private)
for path in 'leaf', 'parent', 'parent/child': c.create('/team/' + path, b'1')"
is "$(readable_by 4001)" 'leaf parent/%data parent/child' 'a grantee reads the open znodes'
set_acl "$private" /team/{leaf,parent}
is "$(readable_by 4001)" parent/child 'S1: setACL hides a znode from grantees, but not its child'
quiet gov access grant 4001 read "$team"
is "$(readable_by 4001)" parent/child 'S1: also after a repeated grant'
quiet gov access grant 4001 read "$team/leaf"
set_acl "$private" /team/leaf
is "$(readable_by 4001)" 'leaf parent/child' 'the same ACL again keeps a grant by name'
set_acl "$open" /team/{leaf,parent}
is "$(readable_by 4001)" 'leaf parent/%data parent/child' 'an open ACL admits the grantees again'
is "$(readable_by 4002)" '' 'S1: but nobody else'

mode_after() { # PATH MODE ACL...
	local acl
	chmod "$2" "$zk$1"
	for acl in "${@:3}"; do set_acl "$acl" "$1"; done
	stat -c %a "$zk$1"
}
ask "c.create('/plain', b'1')"
also_public="[(1, 'world', 'anyone')] + $private"
for path in /plain /team/leaf; do
	is "$(mode_after $path 600 "$also_public" "$open")" 600 \
	    "S1: a public ACL does not widen the mode that the owner of $path chose"
	is "$(mode_after $path 600 "$private" "$open")" 600 'S1: not even after a private ACL'
done
ask "c.create('/grows', b'1')" && chmod 600 "$zk/grows" && set_acl "$private" /grows
ask "c.create('/grows/child')" && set_acl "$open" /grows
is "$(stat -c %a "$zk/grows/%data")" 600 'S1: or if the znode gets a child in between'
is "$(mode_after /plain 644 "$private" "$open")" 644 'an ACL that closed a file opens it again'

# ---- restores that withhold access ----

ask "c.create('/app'); c.create('/app/conf', b'good')
c.create('/app/key', b'secret', acl=$private)"
good=$(gov sync "$zk") && quiet gov backup -m "$(host 1)" "$tmp/backup.tar"
key() { echo "$(cat "$zk/app/key") $(getfattr -n gov.acl "$zk/app/key" 2>&1 | grep -c anna)"; }
for source in "--to=$good" "--from=$tmp/backup.tar"; do
	chmod 640 "$zk/app/conf" && ask "c.delete('/app/key'); c.create('/app/key', b'bad')"
	gov restore "$source" "$zk/app" &> /dev/null
	is "$(key)" 'secret 1' "S1: ${source%=*} returns a znode's content with its private ACL"
	set_acl "[(3, 'world', 'anyone')]" /app/key && echo bad > "$zk/app/key"
	like "$(gov restore "$source" "$zk/app" 2>&1)" '*was private then*--with-access*' \
	    'another public ACL causes a refusal'
	is "$(key)" 'bad 0' 'S1: so the content is not published'
done

# ---- restores with --content-only ----

# setfattr leaves the mode at 0644, so only gov.acl protects these values.
ask "for path in 'only', 'only/leaf', 'only/parent', 'only/parent/child', 'only/same':
    c.create('/' + path, b'secret')
c.create('/model', b'', acl=$private)"
acl=$(getfattr --absolute-names -e hex -n gov.acl "$zk/model" | sed -n 's/^gov.acl=//p')
protect() { setfattr -n gov.acl -v "$acl" "$@"; }
protect "$zk"/only/{leaf,parent,same}
good=$(gov sync "$zk") && quiet gov backup -m "$(host 1)" "$tmp/only.tar"
setfattr -x gov.acl "$zk/only/same"
restore_content() { gov restore --content-only "$source" "$zk/only" 2>&1; echo "exit $?"; }
for source in "--to=$good" "--from=$tmp/only.tar"; do
	for file in leaf parent/%data; do
		znode=only/${file%/*} file=$zk/only/$file
		echo bad > "$file" && setfattr -x gov.acl "$zk/$znode"
		like "$(restore_content)" "*/$znode was private then*gov.acl*exit 1" \
		    "${source%=*} --content-only is refused if $znode has lost its ACL"
		set_acl "[(3, 'world', 'anyone')]" "/$znode"
		like "$(restore_content)" '*was private then*exit 1' 'or has a public one'
		is "$(cat "$file")" bad 'S1: so the value is not published'
		if [ -d "$zk/$znode" ]; then
			rm "$file"
			like "$(restore_content)" '*was private then*exit 1' 'S1: nor a deleted value'
		fi
		protect "$zk/$znode"
		like "$(restore_content) $(cat "$file")" '*exit 0 secret' \
		    'a private ACL lets it return, also beside an opened znode that is unchanged'
	done
done

file=$zk/only/parent/%data
echo bad > "$file" && setfattr -x gov.acl "$zk/only/parent"
restore_value() { gov restore --to "$good" "$@" "$file" 2>&1; echo "exit $? $(< "$file")"; }
like "$(restore_value)" '*/only/parent was private then*--publish*exit 1 bad' \
    "S1: a plain restore of only the value also checks its directory's ACL"
like "$(restore_value --publish)" '*exit 0 secret' 'unless --publish is given'
protect "$zk/only/parent" && setfacl -m u:4003:r "$file" && good=$(gov sync "$zk")
echo bad > "$file" && setfacl -x u:4003 "$file" && setfattr -x gov.acl "$zk/only/parent"
like "$(restore_value)" '*/only/parent was private then*--publish*exit 1 bad' \
    'S1: so does one that withholds revoked access'

# One private ACL after another leaves the mode as it is.
admit() { set_acl "[(16, 'world', 'anyone'), (3, 'digest', digest('$1:pw'))]" /ruled/key; }
ask "c.create('/ruled'); c.create('/ruled/key', b'good')" && admit bob
chown -R 4001 "$zk/ruled" && install -m 755 "$GOV" "$tmp/gov" && good=$(gov sync "$zk")
admit carl && setfattr -n gov.approve -v 1 "$zk/ruled"
exits 9 "the restore of a znode's ACL is proposed" quiet setpriv --reuid 4001 --regid 4001 \
    --clear-groups "$tmp/gov" restore --with-access --to "$good" "$zk/ruled/key"
setfattr -x gov.approve "$zk/ruled" && admit dora && setfattr -n gov.approve -v 1 "$zk/ruled"
nok 'S1: and is stale after a later setACL' quiet gov approve 1

# ---- replaced znodes ----

# So many that they would collide in a table of a few thousand slots.
count=200
mkdir "$tmp/new" && for ((i = 0; i < count; i++)); do echo new > "$tmp/new/u$i"; done
protected() { getfattr -R -n gov.acl "$@" 2> /dev/null | grep -c digest:anna; }
ask "c.create('/users', None)
for i in range($count): c.create('/users/u%d' % i, b'old', acl=$private)"
rm "$zk"/users/* && cp "$tmp"/new/* "$zk/users"
is "$(protected "$zk/users")" $count 'S1: znodes keep their ACLs through rm and cp'
quiet gov rm -r "$zk/users" && quiet gov apply "$tmp/new" "$zk/users"
is "$(protected "$zk/users")" $count 'S1: and through gov rm and gov apply'
ask "c.create('/dir', b'1', acl=$private); c.create('/dir/open', b'1')"
rm -r "$zk/dir" && mkdir "$zk/dir" && echo new > "$zk/dir/open"
is "$(protected "$zk/dir")" 1 'S1: so does a directory, and its open child stays open'
ask "c.set('/users/u0', b'x'); c.delete('/users/u0')
c.create('/gone', b'1', acl=$private)"
rm "$zk/gone" && ask "c.create('/gone', b'1'); c.delete('/gone')"
echo new | tee "$zk/users/u0" > "$zk/gone"
is "$(protected "$zk/users/u0" "$zk/gone")" 0 "a client's deletion ends the ACL"
done_testing
