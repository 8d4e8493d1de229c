#!/usr/bin/env bash
# A write grant covers new znodes with the open ACL, and no znode with another ZooKeeper ACL.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/zookeeper/helpers.sh
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need jq python3 setpriv setfacl
patient_up 1
# shellcheck disable=SC2317
has_level() { gov status --json --state "$(state 1)" | jq -e '.feature_level >= 17' > /dev/null; }
wait_for 30 has_level || bail_out "the feature level does not rise"
gateway_up
zk=$(host 1)/zk
member=4001 stranger=4002

run() {
	client "PRIVATE = [(31, 'digest', digest('anna:pw'))]
PROTECTED = PRIVATE + [(1, 'world', 'anyone')]
$1" || bail_out "the client has failed"
	sync_host "$(host 1)"
}
# access PATH...: prints what the member, and then the stranger, can do with each file.
access() {
	local path uid
	for path; do
		for uid in "$member" "$stranger"; do
			# shellcheck disable=SC2016
			setpriv --reuid "$uid" --regid "$uid" --clear-groups sh -c '
			    cat "$0" > /dev/null && printf r || printf -
			    true >> "$0" && printf w || printf -' "$zk/$path" 2> /dev/null
			printf ' '
		done
		[ -f "$zk/$path" ] || echo "(no $path)"
	done | xargs
}
grant() { gov access grant "$member" "$1" "$zk/$2" "${@:3}" > /dev/null || bail_out "cannot grant"; }

run "c.create('/plain'); c.create('/plain/open', b'1'); c.create('/plain/key', b'1', acl=PRIVATE)"
is "$(stat -c %a "$zk"/plain{,/open,/key} | xargs)" '755 644 600' "without a grant, the usual modes"

install -d -m 700 "$zk"/{team,readers}
install -d -m 755 "$zk/public"
grant write team
grant write public --public
grant read readers
run "for top in '/team', '/public', '/readers':
    for name in 'open', 'parent', 'locked', 'closed', 'closed_parent', 'reopened':
        c.create(f'{top}/{name}', b'1')
    c.create(top + '/parent/child', b'1'); c.create(top + '/closed_parent/child', b'1')
    c.create(top + '/late'); c.set(top + '/late', b'1')
    c.create(top + '/private', b'1', acl=PRIVATE); c.create(top + '/protected', b'1', acl=PROTECTED)
    c.create(top + '/late_private', acl=PRIVATE); c.set(top + '/late_private', b'1')
    c.set_acl(top + '/open', OPEN); c.set_acl(top + '/locked', PROTECTED)
    for name in 'closed', 'closed_parent', 'reopened':
        c.set_acl(f'{top}/{name}', PRIVATE)
    c.set_acl(top + '/reopened', OPEN)"

is "$(access team/{open,parent/child,parent/%data,late/%data})" 'rw -- rw -- rw -- rw --' \
    "the team can edit new open znodes, and strangers stay out"
is "$(access public/open readers/open)" 'rw r- r- --' "each grant gives only its own permissions"
echo 2 | setpriv --reuid "$member" --regid "$member" --clear-groups tee "$zk/team/open" > /dev/null
is "$(client "print(c.get('/team/open')[0])")" "b'2\\n'" "clients see the team's edit"
for top in team public; do
	is "$(access "$top"/{private,late_private/%data})" '-- -- -- --' \
	    "$top: a private znode stays private"
	is "$(access "$top"/{closed,closed_parent/%data})" '-- -- -- --' \
	    "$top: a znode that becomes private loses the grant"
done
is "$(access team/closed_parent/child)" 'rw --' "its open child keeps the grant"
is "$(access {team,public}/{protected,locked})" 'r- -- r- -- r- r- r- r-' \
    "a write-protected znode can only be read"
is "$(access {team,public}/reopened)" 'r- -- r- r-' "a znode that is opened again can be read"
run "c.set_acl('/team/private', PROTECTED); c.set_acl('/team/private', PRIVATE)"
is "$(access team/private)" '-- --' "a znode that was readable for a while is private again"

run "c.set_acl('/team/locked', PRIVATE); c.set_acl('/team/reopened', PRIVATE)"
is "$(access team/{locked,reopened})" '-- -- -- --' "a later private ACL hides the data too"

run "c.create('/team/edited', b'1'); c.create('/team/chosen', b'1')"
setpriv --reuid "$member" --regid "$member" --clear-groups sed -i s/1/2/ "$zk/team/edited"
chmod 640 "$zk/team/chosen"
echo 1 > "$zk/team/file"
run "for name in 'edited', 'chosen', 'file':
    c.set_acl('/team/' + name, PRIVATE)"
is "$(stat -c %a "$zk"/team/edited)" 600 "a save by rename does not keep the grant alive"
is "$(access team/{chosen,file})" 'r- -- rw --' \
    "a mode from chmod, and a file from the mount, keep their permissions"

for dir in parent late; do
	is "$(setpriv --reuid "$member" --regid "$member" --clear-groups \
	    touch "$zk/team/$dir/x" 2>&1 | grep -o 'Permission denied')" 'Permission denied' \
	    "the team cannot add or replace files in the directory $dir"
done

run "c.create('/team/undone', b'1')"
before=$(rev 1)
for acl in PROTECTED PRIVATE PROTECTED; do
	run "c.set_acl('/team/undone', $acl)"
	seen+="$(access team/undone) "
	gov restore --to "$before" "$zk/team/undone" &> /dev/null
done
is "$seen$(access team/undone)" 'r- -- -- -- r- -- rw --' "an ACL takes effect again after a restore"

run "c.create('/team/shut')"
chmod 711 "$zk/team/shut"
run "c.set('/team/shut', b'password')"
is "$(access team/shut/%data)" '-- --' "the first data of a znode that chmod has closed is private"

run "c.create('/team/by_root', b'1')"
chmod g-w "$zk/team/by_root"
is "$(access team/by_root)" 'r- --' "chmod g-w ends the team's write access"

grant read team/private
run "c.set_acl('/team/private', PRIVATE)"
is "$(access team/private)" 'r- --' "the same ACL again does not revoke a later, explicit grant"

run "c.create('/plain/empty', acl=PRIVATE)"
setfacl -m "u:$member:rx" "$zk/plain/empty"
run "c.set('/plain/empty', b'password')"
is "$(access plain/empty/%data)" '-- --' "a reader of a private directory does not get its new data"
done_testing
