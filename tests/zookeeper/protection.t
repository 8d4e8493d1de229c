#!/usr/bin/env bash
# Clients keep an operator's settings intact, and an operator's actions do not lock clients out.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3
patient_up 1
gateway_up
zk=$(host 1)/zk

attribute() { getfattr --absolute-names --only-values -n "$1" "$zk/$2"; }
# Connects, reconnects, reads, tries a write and closes the session.
visit() {
	client "c.drop(); c = Client(gateway, of=c)
print(c.children('/'), attempt(c.create, '/x', b'{')); c.close()" 2>&1
}

mkdir "$zk"
gov freeze -m release "$zk" > /dev/null
is "$(visit)" "['zookeeper'] no auth" "Z7: under gov freeze, even the first client can read"
gov thaw "$zk" > /dev/null
while IFS=: read -r rule value error; do
	setfattr -n "$rule" -v "$value" "$zk"
	is "$(visit)" "['zookeeper'] $error" "Z7: $rule stops writes, but not sessions"
	setfattr -x "$rule" "$zk"
done << END
gov.freeze:2020-01-01 - 2090-01-01:no auth
gov.approve:1:no auth
gov.check:json:bad arguments
gov.guard:/locks/none:no auth
END

install -d -m 750 -o 1 -g 1 "$zk/app"
setfattr -n gov.check -v json "$zk/app"
is "$(client "c.set('/app', b'{}'); c.set_acl('/app', OPEN)
print(attempt(c.create, '/app/bad', b'{'))")" 'bad arguments' "setData keeps a directory's rules"
is "$(stat -c '%u %g %a' "$zk/app")" '1 1 750' "and its owner and mode, as does setACL"

echo data > "$tmp/data"
install -m 640 -o 1 -g 2 "$tmp/data" "$zk/file"
setfattr -n user.note -v kept "$zk/file"
client "c.create('/file/child')"
sync_host "$(host 1)"
is "$(stat -c '%u %g %a' "$zk/file" "$zk/file/%data" | xargs) $(attribute user.note file/%data)" \
    '1 2 750 1 2 640 kept' "a file keeps owner, mode and attributes when it gets a child"

client "c.create('/secret', b'1', acl=[(31, 'auth', '')])"
sync_host "$(host 1)"
for tool in 'install -m 600' mv; do
	echo "$tool" > "$tmp/new"
	$tool "$tmp/new" "$zk/secret"
	is "$(client "print(attempt(Client(gateway).get, '/secret'), c.get('/secret')[0].decode())")" \
	    "no auth $tool" "a file that $tool replaces keeps its ACL"
done

client "c.create('/svc'); c.create('/svc/conf', b'good'); c.create('/svc/leaf', b'good')"
sync_host "$(host 1)"
good=$(rev 1)
gov backup -m "$(host 1)" "$tmp/backup.tar" > /dev/null
is "$(client "import subprocess
c.set('/svc/conf', b'bad'); c.set('/svc/leaf', b'bad')
for p in 'locks', 'locks/db', 'locks/junk': c.create('/svc/' + p)
for p in 'locks/db/held', 'leaf/held': c.create('/svc/' + p, mode=EPHEMERAL)
subprocess.run(['gov', 'restore', '--to', '$good', '$zk/svc'], stdout=subprocess.DEVNULL)
c.sync()
print(c.get('/svc/conf')[0], c.get('/svc/leaf')[0],
    *(c.children('/svc/' + p) for p in ('locks', 'locks/db', 'leaf')))")" \
    "b'good' b'good' ['db'] ['held'] ['held']" "gov restore works around ephemeral znodes"
gov forget -f "$zk/svc" 2> /dev/null
like "$(gov restore --from "$tmp/backup.tar" "$zk/svc" 2>&1)" '*held*' \
    "a restore from a backup names the ephemeral znode that it would delete"
ok "and leaves it alone" test -e "$zk/svc/locks/db/held"

like "$(gov rollout --rings all --wait 1s "$zk/svc/conf" - <<< new 2>&1)" \
    "*/zk/svc/conf*gov apply --confirm*" "gov rollout refuses a znode, which no ring would test"
done_testing
