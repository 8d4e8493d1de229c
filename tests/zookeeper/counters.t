#!/usr/bin/env bash
# Z6: versions, sequence counters and zxids survive backups, restores and imports.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3 setpriv
patient_up 1
gateway_up
zk=$(host 1)/zk

# Replaces the cluster by one that is initialized from a backup.
init_from() {
	cluster down
	rm -r "$(state 1)" "$DIR/1/govfs.conf"
	gov init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen 127.0.0.1:0 \
	    --from "$1" > /dev/null
	cluster up 1
}
stats() {
	client "print([(c.get(p)[0], c.exists(p)[4:7]) for p in
    ('/app', '/app/blocks', '/app/meta', '/app/queue', '/app/null')])"
}

client "
for p in '/app', '/app/blocks', '/app/meta', '/app/queue': c.create(p)
c.create('/app/null', None); c.create('/box', mode=CONTAINER); c.create('/box/last')
for i in range(5): next_number('/app/blocks'); c.set('/app/meta', b'x')
for i in range(3): next_number('/app/queue')
for name in 'zya': c.create('/app/queue/' + name, b'job', SEQUENTIAL)
c.set_acl('/app/meta', OPEN)"
before=$(stats)
zxid=$(rev 1)
gov backup -m "$(host 1)" "$tmp/first.tar" > /dev/null
is "$(tar -tf "$tmp/first.tar" 2>&1 > /dev/null)" '' "tar reads the backup without a warning"
init_from "$tmp/first.tar"
gov backup -m "$(host 1)" "$tmp/second.tar" > /dev/null
init_from "$tmp/second.tar"

mkdir "$(host 1)/.gov-import"
gateway_up
like "$(client 'print("admitted")' 2>&1)" '*ConnectionResetError*' \
    "Z6: no client is admitted while a backup is being unpacked"
rmdir "$(host 1)/.gov-import"
is "$(stats)" "$before" "Z6: counters are exact after two generations of backups"
is "$(client "print(c.exists('/app/meta').czxid > $zxid)")" True "Z6: zxids are higher"
client "c.delete('/box/last')"

rm -r "$zk/app"
gov undelete "$zk/app" > /dev/null
is "$(client "print(next_number('/app/blocks'), next_number('/app/queue') > 5,
    c.exists('/app/meta').version)")" '5 True 6' "Z6: gov undelete continues the counters"

gov restore --from "$tmp/first.tar" "$zk/app" > /dev/null
is "$(client "print(next_number('/app/blocks'), c.exists('/app/meta').version)")" '6 6' \
    "Z6: an older backup does not lower a live cluster's counters"

old=$(rev 1)
is "$(client "c.delete('/app/blocks'); c.create('/app/blocks')
print(next_number('/app/blocks'))")" 0 "a znode that a client creates again starts at 0"
gov restore --to "$old" "$zk/app" > /dev/null
is "$(client "print(next_number('/app/blocks'))")" 7 "Z6: until its predecessor is restored"
old=$(rev 1)
client "c.delete('/app/blocks'); c.create('/app/blocks')"
gov sync "$zk" > /dev/null
gov restore --to "$old" --if-rev "$(rev 1)" "$zk/app" > /dev/null
is "$(client "print(next_number('/app/blocks'))")" 8 "Z6: also by a conditional restore"

setfattr -n gov.znode -v sequence=100 "$zk/app/blocks" "$zk/app/meta"
setfattr -n gov.znode -v sequence=1 "$zk/app/blocks"
is "$(client "print(next_number('/app/blocks'), next_number('/app/meta'))")" '100 100' \
    "gov.znode raises a counter, and never lowers it"
for bad in sequence= sequence=-1 version=99999999999999999999 'version=1 x'; do
	nok "gov.znode rejects '$bad'" setfattr -n gov.znode -v "$bad" "$zk/app" 2> /dev/null
done
ok "a restored container is still a container" wait_for 60 test ! -e "$zk/box"

# The restored cluster has high zxids, like a ZooKeeper.  It is the source from here on.
client "c.create('/app/read-only', b'old'); c.create('/app/read-only/child')
c.set_acl('/app/read-only', [(1, 'world', 'anyone'), (31, 'ip', '192.0.2.1')])
c.create('/app/again', b'a'); c.set('/app/again', b'b')"
source_dir=$DIR source=$gateway
DIR=$tmp/destination
trap 'DIR=$source_dir cluster down; tap_cleanup' EXIT
CLUSTER_CONF='write_timeout_ms = 30000' cluster up 2
gateway_up
export XDG_STATE_HOME=$tmp/journal
client "c.create('/app'); c.create('/app/queue'); c.create('/app/own')"
install -D -t "$tmp/user" "$(type -P gov)"
chown 3001 "$tmp/user"
XDG_STATE_HOME=$tmp/user exits 1 "Z6: an import that may not raise the zxids fails" \
    setpriv --reuid 3001 "$tmp/user/gov" import "zookeeper://$source/app/meta" \
    "$(host 1)/zk/meta" 2> "$tmp/log"
like "$(cat "$tmp/log")" '*zxids are lower*as root*' "and gives the next step"
to_url=("zookeeper://$source/app/meta" "zookeeper://$gateway/by-url")
exits 1 "S2: so does an import to a URL" gov import "${to_url[@]}" > /dev/null 2> "$tmp/log"
like "$(cat "$tmp/log")" '*zxids are lower*--allow-lower-zxids*' "which names the option"
ok "that accepts lower zxids" gov import --allow-lower-zxids "${to_url[@]}" > /dev/null 2>&1
: > "$tmp/log"
gov import --follow "zookeeper://$source/app" "$(host 1)/zk/app" 2> "$tmp/log" &
wait_for 60 grep -q nodes "$tmp/log"
{ kill -KILL $! && wait $!; } 2> /dev/null
gateway=$source client "c.delete('/app/queue/z0000000003'); c.set('/app/meta', b'x')
c.delete('/app/again'); c.create('/app/again', b'c')"
echo new > "$zk/app/read-only/%data"
ok "a killed import resumes" gov import "zookeeper://$source/app" "$(host 1)/zk/app" \
    > /dev/null 2> "$tmp/log"
dump="print([(c.get(p)[0], c.children(p), c.acl(p), c.exists(p)[2:7]) for p in
    ['/app/' + name for name in c.children('/app') if name != 'own']])"
is "$(client "$dump")" "$(gateway=$source client "$dump")" \
    "Z6: with the source's children, data, ACLs, timestamps and counters"
like "$(cat "$tmp/log")" '*kept 1 subtrees*' "znodes that were never at the source are kept"
zxid=$(gateway=$source client "print(c.exists('/app/meta').mzxid)")
is "$(client "print(c.exists('/app/meta').mzxid >= $zxid)")" True "Z6: imported zxids are higher"
is "$(client "print(attempt(c.call, 0x676f7601, '/app/read-only', *[1] * 17))")" 'no auth' \
    "raising counters needs the admin permission"
sync_host "$(host 2)"
is "$(cat "$(host 2)/zk/app/again")" c "the other host follows the jump in revisions"
ok "both hosts have one digest" wait_for 60 same 1 2
done_testing
