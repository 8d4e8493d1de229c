#!/usr/bin/env bash
# S1: proposals and new znodes widen no access.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
# shellcheck source=tests/zookeeper/helpers.sh
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need python3 setfacl

fresh reviewed
mkdir -m 700 "$d/closed"
mkdir -p source/closed
mkdir -m 700 source/new
install -m 600 /dev/stdin "$d/private" <<< $'host=a\nSECRET'
echo old | tee "$d/public" > "$d/closed/file"
setfattr -n gov.approve -v '1 from 4100' "$d"
printf 'host=b\nSECRET\n' | tee source/{private,closed/file,new/file} > /dev/null
install -m 600 /dev/stdin source/key <<< SECRET
echo visible > source/public
exits 9 "a change to private and public files is proposed" quiet gov apply source "$d"
quiet as 4001 4100 ./gov proposals --mount "$mount" 1
said '*+visible*' "the reviewer sees the public file"
is "$(matching -c SECRET said)" 0 "S1: but no content of a private file"
is "$(matching -c 'lack permission' said)" 4 "and is told of each hidden file"
reply=$(as 4001 4100 python3 -c "import socket, sys
s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1])
s.sendall(b'{\"request\":\"proposal\",\"id\":1}\n'); print(s.makefile().readline())" \
    "$(state 1)/control")
is "$(jq -c '[([.files[] | select(.hidden)] | length), (tostring | test("SECRET"))]' \
    <<< "$reply")" '[4,false]' "S1: the control protocol hides the same files"
quiet gov proposals --mount "$mount" 1
said '*+SECRET*' "the author sees everything"

fresh inherited
setfacl -dm u:4001:r "$d"
(umask 077 && quiet gov apply source "$d")
nok "S1: a default ACL does not open a private source, whatever the umask" \
    quiet as 4001 4001 cat "$d/key"
ok "but applies to a public one" quiet as 4001 4001 cat "$d/public"

fresh source-acl 2755
chgrp 4100 "$d"
mkdir listed
install -m 600 -g 4100 /dev/stdin listed/key <<< SECRET
setfacl -m u:4002:r listed/key
quiet gov apply listed "$d"
is "$(stat -c %a "$d/key")" 600 "S1: the mask of a source's ACL does not become a group permission"
install -m 640 /dev/stdin "$d/denied" <<< SECRET
setfacl -m u:4002:- "$d/denied" "$d/key"
setfacl -m u:4001:r "$d/key"
ok "a file is renamed in gov edit" quiet env VISUAL='mv denied moved; :' gov edit "$d"
nok "S1: a user whom its ACL refused cannot read it" quiet as 4002 4100 cat "$d/moved"
ok "and the other files keep their ACLs" quiet as 4001 4001 cat "$d/key"
mkdir "$tmp/ramfs"
# shellcheck disable=SC2016
like "$(unshare -m sh -c 'mount -t ramfs none "$1" && TMPDIR=$1 VISUAL="mv key open; :" gov edit "$2"' \
    sh "$tmp/ramfs" "$d" 2>&1)" '*TMPDIR that supports ACLs*' "S1: a rename that would lose the ACL fails"
nok "and commits nothing" test -e "$d/open"

fresh rolled-back
install -m 600 /dev/stdin "$d/mode" <<< SECRET
install -m 640 /dev/stdin "$d/group" <<< SECRET
mkdir placeholders
echo placeholder | tee placeholders/{mode,group} > /dev/null
quiet gov apply --confirm 1h placeholders "$d"
chmod 744 "$d/mode"
chgrp 4100 "$d/group"
exits 1 "S1: a rollback skips a private file that has a new group" quiet gov confirm --undo "$d"
is "$(cat "$d"/{group,mode} | xargs) $(stat -c %a "$d/mode")" 'placeholder SECRET 700' \
    "S1: and old content does not return with a later read permission"

gateway_up
zk=$mount/zk
client "c.create('/db', b'', acl=[(31, 'auth', '')]); c.create('/db/open', b'x')"
anonymous() {
	client "a = Client(gateway); a.sync(); r = attempt(a.get, '/db/$1')
print(r if isinstance(r, str) else 'readable')"
}
echo password > "$zk/db/shell"
gov put -p "$zk/db/sub/put" <<< password
is "$(anonymous shell), $(anonymous sub/put)" 'no auth, no auth' \
    "S1: new files inherit the ACL of the parent znode"
install -m 644 /dev/stdin "$zk/db/open" <<< y
is "$(anonymous open)" readable "a replaced znode keeps its open ACL"
gov backup --mount "$mount" backup.tar &> /dev/null
before=$(rev 1)
for how in "--to $before" "--to $before --confirm 1h" "--from backup.tar"; do
	mv "$zk/db/open" "$config/gone" # leaves no remembered ACL
	# shellcheck disable=SC2086
	quiet gov restore $how "$zk/db/open"
	is "$(anonymous open)" readable "so does one restored with $how"
done
done_testing
