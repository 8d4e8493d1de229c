#!/usr/bin/env bash
# gov import, between two doors; each speaks as a ZooKeeper does.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
export XDG_STATE_HOME=$tmp/state
door=$(cluster zookeeper) || bail_out "the door doesn't open"
at=zookeeper://$door
client() { python3 -c "from zk import *; c = Client('$door'); c.auth('anna:pw')
$1"; }
# shellcheck disable=SC2317
has() { [ "$(cat "$(host 1)/zk/$1")" = "$2" ]; }

client "
c.create('/old', b'top'); c.create('/old/null', None); c.create('/old/ids')
c.create('/old/lives', mode=EPHEMERAL)
c.create('/old/secret', b'key', acl=[(31, 'auth', '')]); c.create('/old/secret/below', b'b')
for _ in range(7): c.delete(c.create('/old/ids/id-', mode=SEQUENTIAL))"
exits 2 "what is no such address is refused" gov import "$door" "$at" 2> /dev/null
nok "a node that isn't there is said" gov import "$at/none" "$at/new" 2> "$tmp/why"
like "$(cat "$tmp/why")" "*/none: there is no such node*" "by its name"
nok "nodes come nowhere but below zk" gov import "$at/old" "$(host 1)/config" 2> "$tmp/why"
like "$(cat "$tmp/why")" "*/config: the destination must be in */gov/zk" "which is said"
nok "what can't be read makes it fail" gov import "$at/old" "$at/a/new" > /dev/null 2> "$tmp/why"
like "$(cat "$tmp/why")" "*/secret: *--auth*1 nodes*" "with the node, and what to do"
ok "all else has come" has a/new/%data top

printf '\xef\xbb\xbfanna:pw\r\n\r\n' > "$tmp/auth"
is "$(gov import --auth "$tmp/auth" "$at/old" "$at/a/new")" \
    "5 nodes: 2 made, 0 changed, 0 removed; 1 ephemeral ones left out" "a second one goes on"
is "$(client "print(c.get('/a/new/null')[0], c.acl('/a/new/secret') == c.acl('/old/secret'),
    c.create('/a/new/ids/id-', mode=SEQUENTIAL), c.exists('/a/new/lives'))")" \
    "None True /a/new/ids/id-0000000007 None" "null, ACLs and sequences are what they were"

: > "$tmp/out" 2> "$tmp/why"
gov import --follow --json --auth "$tmp/auth" "$at/old" "$(host 1)/zk/b" > "$tmp/out" 2> "$tmp/why" &
following=$!
ok "--follow says when all is there" wait_for 10 grep -q 'znodes copied' "$tmp/why"
client "c.set('/old/secret/below', b'c'); c.create('/old/x'); c.create('/old/x/y', b'y')"
ok "and what changes follows" wait_for 10 has b/secret/below c
ok "and what is new" wait_for 10 has b/x/y y
client "c.delete('/old/x/y'); c.delete('/old/x'); c.set('/old', b'last')"
kill -TERM $following
ok "an interrupt ends it" wait $following
is "$(client "print(c.children('/b'), c.get('/b')[0], c.acl('/b/secret') == c.acl('/old/secret'))")" \
    "['ids', 'null', 'secret'] b'last' True" "with all that had happened until then"
like "$(cat "$tmp/out")" '*"removed":2*' "which is counted"

client "c.delete('/b/null')"
gov import --auth "$tmp/auth" "$at/b" "$at/old" > /dev/null
ok "what the other one alone has stays" test -e "$(host 1)/zk/old/null"
gov import --delete --auth "$tmp/auth" "$at/b" "$at/old" > /dev/null
ok "unless --delete says otherwise" wait_for 5 test ! -e "$(host 1)/zk/old/null"
done_testing
