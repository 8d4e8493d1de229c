#!/usr/bin/env bash
# Below a grant, other users cannot read a znode, so setACL takes it for private and keeps its mode.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3 setpriv
patient_up 1
gateway_up
team=$(host 1)/zk/team
read_as_grantee() {
	sync_host "$team"
	setpriv --reuid 4001 --regid 4001 --clear-groups cat "$team/$1" 2> /dev/null || echo denied
}

install -d -m 700 "$team" && gov access grant 4001 read "$team" > /dev/null
client "private = [(31, 'digest', digest('anna:pw'))]
c.create('/team/born', b'secret', acl=private)
c.create('/team/leaf', b'1'); c.create('/team/parent', b'1'); c.create('/team/parent/child')
for path in '/team/leaf', '/team/parent':
    c.set_acl(path, private); c.set(path, b'secret')"
for file in leaf parent/%data; do
	known_fault 131 "$(read_as_grantee $file)" secret denied "a private ACL hides $file"
done

is "$(read_as_grantee born)" denied 'the workaround: a znode that is created private is hidden'
chmod go= "$team"/{leaf,parent/%data}
client "c.set('/team/leaf', b'newer'); c.set('/team/parent', b'newer')"
for file in leaf parent/%data; do
	is "$(read_as_grantee $file) $(< "$team/$file")" 'denied newer' "and chmod go= hides $file"
done
done_testing
