#!/usr/bin/env bash
# gov access on a host and by URL; see gov-access(1).  access_random.t has untidy trees.
# shellcheck source=tests/accounts/access.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/accounts/access.sh"
URL=$(cluster web 1 | cut -d/ -f1-3)
account anna 7001 --groups 7101
account lead 7002
account admin 0
declare -A tokens
for name in anna lead admin; do tokens[$name]=$(gov token create t --account $name); done
by() { GOV_URL=$URL GOV_API_TOKEN=${tokens[$1]} gov "${@:2}"; }
show() { gov access show "$@" | tr -s ' '; }

# ---- grant ----
fresh shop
mkdir "$S/d" && echo a > "$S/masked" && ln "$S/f" "$S/d/twin" && ln -s f "$S/link"
touch "$S/"$'\xff\nname'
install -m 600 "$S/f" "$S/root.key"
install -m 600 -o 7100 "$S/f" "$S/own.key"
install -m 640 -o 7100 -g 7300 "$S/f" "$S/group.key"
setfacl -m g:7102:rX "$S" && setfacl -m g:7102:rw,m::r "$S/masked"
before=$(rev 1)
like "$(try gov access grant -n @7101 write "$S")" '0: *would change /config/shop/masked*' --dry-run
is "$(gov access grant --json @7101 write "$S" 2> err | jq -c '[.changed, .revs, .private[0]]')" \
    "[5,[$((before + 1))],{\"path\":\"config/shop/group.key\"}]" 'a grant is one revision'
is "$(grep -c 'key: is private' err)" 3 'it names the private files'
gov access grant @7101 write "$S" 2> err
is "$?: $(rev 1)" "0: $((before + 1))" 'repeating it commits nothing'
as 7003 7101 "echo a > $S/new"
is "$(may 7001 7101 "$S"/{f,d/twin,masked,new})" 'rw rw rw rw' 'the team writes old and new files'
is "$(may 7004 7102 "$S"/{f,masked,new})" 'r- r- r-' 'another group neither gains nor loses'
gov access grant 7100 write "$S" 2> err
is "$(stat -c %a:%u "$S"/*.key | xargs)" '640:7100 600:7100 600:0' "the grantee's keys are skipped"
gov access grant 7100 read "$S/root.key" && gov access grant @7101 write "$S" 2> err
is "$(may 7100 7100 "$S/root.key") $(may 7001 7101 "$S"/*.key)" 'r- -- -- --' \
    'a key that was granted by name stays private'
gov access grant --private @7101 read "$S"
is "$(may 7001 7101 "$S"/{f,*.key})" 'rw r- r- r-' '--private opens them, and read keeps write'
like "$(try gov access grant anna read "$S")" '1: *already write*' "read does not hide a group's write"
like "$(try gov access grant 7009 read "$S/d")" '1: *shop: *closed*' 'a closed directory above'

fresh service && chown 7100:7200 "$S" && chmod 750 "$S" && install -m 660 -g 7200 "$S/f" "$S/g"
gov access grant @7102 read "$S" && gov access grant @7101 write "$S"
as 7001 7101 "mkdir $S/d; echo a > $S/d/new"
is "$(for id in 7100 7200 7300; do may $id $id "$S/d/new"; done | xargs)" 'rw r- --' \
    "a closed directory's owner and group read new files"
is "$(may 7001 7101 "$S/g")" rw "a file that the directory's group writes is not private"
install -m 444 -o 7100 "$S/f" "$S/own" && gov access grant 7100 write "$S/own"
is "$(may 7100 7100 "$S/own")" rw 'a grant also reaches the owner'

fresh keys && install -m 640 "$S/f" "$S/key" && mkdir -m 750 "$S/tls" && touch "$S/tls/key"
gov access grant @7101 write "$S" 2> err
is "$(may 7001 7101 "$S"/{f,key,tls/key})" 'rw -- --' "root's 0640 and 0750 are private"
echo a > "$S/missed" && gov access grant 7100 read "$S" 2> err && setfacl -n -x u:7100 "$S/missed"
gov access grant 7100 read "$S" 2> err
is "$(may 7100 7100 "$S"/{missed,key})" '-- --' 'so is a file that was revoked from the grantee'
gov access grant 7100 read "$S/missed"
is "$(may 7100 7100 "$S/missed")" r- 'until it is granted by name'
setfacl -m u:7100:- "$S/missed" && gov access grant 7100 read "$S" 2> err
is "$(may 7100 7100 "$S/missed")" -- 'one that excludes the grantee by name is private'
fresh by-hand && setfacl -m u:7100:rx,d:u:7100:rx "$S" && install -m 600 "$S/f" "$S/key"
echo a > "$S/g" && gov access grant 7100 read "$S/key" && gov access grant @7101 write "$S" 2> err
is "$(may 7001 7101 "$S"/{g,key})" 'rw --' "a key with the default ACL's only reader is private"
fresh entries && setfacl -m u:7100:x,u:7001:rwx "$S" && gov access grant @7101 write "$S"
echo a > "$S/new"
is "$(may 7100 7100 "$S/new") $(may 7001 7101 "$S/new")" '-- rw' \
    'earlier readers reach new files, but not users who may only pass through'
fresh sticky && chgrp 7101 "$S" && chmod 3770 "$S" && gov access grant 7100 read "$S"
as 7003 7101 "echo a > $S/new"
is "$(may 7001 7101 "$S/new")" r- 'a sticky directory still protects new files'
gov account grant lead /app/ && gov access grant --public @7101 read "$M/etcd" 2> err
is "$(gov account grants --json | jq -r .prefix)" /app/ 'no etcd grant is widened'

mkdir "$M/config/open"
like "$(try gov access grant anna write "$M/config/open")" '1: *--public*' 'a public directory'
ok 'needs --public' gov access grant --public anna write "$M/config/open"
like "$(try gov access revoke anna "$M/config/open")" '1: *as everyone can*' 'and stays readable'

fresh full && setfacl -m "$(seq -s, -f u:%g:r 20001 20507)" "$S/f"
like "$(try gov access grant anna read "$S")" '1: *full/f: the ACL is full*' 'a full ACL'
fresh large && mkdir many && (cd many && touch {1..1100}) && gov apply many "$S" > /dev/null
is "$(gov access grant --json anna write "$S" 2> err | jq -c '[.changed, (.revs | length)]')" \
    '[1102,2]' 'a large grant takes several commits'
gov restore --with-access --to "$(grep -oP -e '--with-access --to \K\d+' err)" "$S" > out 2>&1
omits user:7001 0 'and prints the restore that undoes them all' getfacl -Rnp "$S"

fresh copied && before=$(rev 1) && gov access grant @7101 write "$S"
gov restore --content-only --to "$before" "$S" > /dev/null 2>&1
is "$(may 7001 7101 "$S/f")" rw 'restore --content-only keeps a grant'
mkdir local && touch local/f && cp -r local "$S/cp" && tar c local | tar x -C "$S"
is "$(may 7001 7101 "$S"/{cp,local}/f)" 'r- r-' 'cp -r and tar keep their modes'
gov access grant @7101 write "$S"
is "$(may 7001 7101 "$S"/{cp,local}/f)" 'rw rw' 'until the grant is repeated'
gov restore --with-access --to "$before" "$S" > /dev/null 2>&1
is "$(may 7001 7101 "$S/f")" -- 'restore --with-access undoes it'

fresh live && setfacl -m u:7100:x "$S" && install -d -o 7100 "$S"/{beats,locks}
gov ttl "$S/beats" 1h > out && as 7100 7100 "echo up > $S/beats/a; touch $S/locks/l"
exec 9> "$S/locks/l" && flock 9
gov access grant 7100 read "$S" && gov access grant @7101 write "$S"
ok 'heartbeats continue below a grant' as 7100 7100 "echo up > $S/beats/a; echo up > $S/beats/b"
like "$(gov ls --json "$S/beats" | jq -r .lifetime | xargs)" 'ttl*ttl*' 'and keep their TTL'
nok 'a lock stays held' as 7100 7100 "flock -n $S/locks/l true" 9>&-
ok 'its holder still writes' echo pid >&9
exec 9>&-
ok 'and the service takes it next' as 7100 7100 "flock -w 60 $S/locks/l true"

# ---- revoke ----
fresh leaver && gov access grant lead write "$S" && gov access grant @7101 write "$S"
as 7002 7002 "echo a > $S/hers; ln -s f $S/link; install -m 4755 $S/f $S/program"
groups=$(getfacl -Rnp "$S" | grep 'group:\|mask:')
like "$(try gov access revoke lead "$S")" '0: *hers: now belongs to root*' 'revoke names her files'
is "$(stat -c %u:%a "$S"/{hers,link,program} | xargs) $(may 7002 7002 "$S/hers")" \
    '0:660 0:777 0:755 --' 'they go to root, without setuid'
is "$(getfacl -Rnp "$S" | grep 'group:\|mask:')" "$groups" "no group's permissions change"
like "$(try gov access revoke anna "$S")" '1: *can still write*group*' 'access through a group'
like "$(gov access revoke --json anna "$S" 2> err)" '{"ok":false*can still write*' 'also as JSON'
like "$(try gov access revoke 7999 "$S")" '1: *groups are unknown*' 'an ID that nothing defines'
gov access grant "@$(id -gn daemon)" read "$S"
like "$(try by admin access revoke daemon "$S")" '1: *can still read*' "a local user's group, by URL"
as "$(id -u bin)" 7101 'gov web' > /dev/null
like "$(try gov access revoke bin "$S")" '1: *can still write*' 'a group that only a login has kept'
is "$(try gov access revoke @7101 "$S") $(may 7001 7101 "$S/f")" '0:  --' 'a group is revoked'

fresh owned && chown -R 7002 "$S"
ok 'an owner grants by URL' by lead access grant @7101 write config/owned
for words in 'revoke anna' 'grant anna read' 'show --who anna'; do
	# shellcheck disable=SC2086
	like "$(try by lead access $words "$S")" '1: *groups are unknown*' "hidden groups: $words"
done
like "$(try by anna access grant @7102 read "$S")" '1: *only the owner*' 'a member cannot grant'

# ---- show ----
fresh shown && setfacl -m g:7101:rwx "$S" && setfacl -m u:7002:rw,g:7103:rw "$S/f"
install -o 7001 -m 644 "$S/f" "$S/hers" && install -D "$S/f" "$S/hidden/SECRET"
chmod 711 "$S/hidden" && chown 7001 "$S/hidden/SECRET" && gov attr "$S" gov.approve '1 from 7102'
is "$(show "$S/f")" 'WHO MAY AT AND BELOW
root read,write,approve (owner) /config/shown/f
@7101 read,replace /config/shown/f
@7102 approve /config/shown/f
@7103 read,write* /config/shown/f
everyone else nothing /config/shown/f

* only as a member of another group, which opens a directory above
account admin (uid 0): read-write' 'show lists who can write, replace and approve'
like "$(show "$S")" '*anna read,write (owner) /config/shown/hers*SECRET*' 'and owners below'
is "$(by admin access show --json "$S")" "$(gov access show --json "$S")" 'the same by URL'
omits 'SECRET|admin' 0 'a member sees no hidden name or account' by anna access show "$S"
like "$(try by lead access show "$S")" '0: *report omits*' 'and is told so'
gov account set anna --read-only --path "$S"
like "$(show --who anna)" '*write /config/shown*account anna (uid 7001): read-only /config/shown' \
    "--who names an account's restrictions"
chmod 600 "$M/config/shop/"*name
omits '^name' 0 'a newline in a name starts no row' show "$M/config/shop"

# ---- rules ----
fresh ruled && gov access grant @7102 read "$S" && gov attr "$S" gov.approve '1 from 7102'
before=$(rev 1)
like "$(try by admin access grant --json -m audit 7654 read "$S")" '9: *"proposals":?1?*' 'a proposal'
is "$(may 7654 7654 "$S/f")" -- 'which gives nothing yet'
like "$(as 7005 7102 'gov proposals 1')" '*=user::rw-,user:7654:r--,*' 'the approver reads the ACL'
as 7005 7102 'gov approve 1' > /dev/null && sync_host "$M"
is "$(may 7654 7654 "$S/f")" r- 'and applies it'
on_terminal() { PAGER='cat' script -qec "gov $*" /dev/null < /dev/null; }
like "$(on_terminal log -n1 "$S")" '*user:7654:r--*' 'on a terminal, the log has the ACL as text'
like "$(on_terminal diff "$before" "$S")" '*user:7654:r--*' 'and so has a diff'
ok 'a piped diff has only the path and NAME=HEX' \
    grep -qxE '# [^ ]+ system.posix_acl_access=0x[0-9a-f]+' <(gov diff "$before" "$S/f")
ok 'the piped value still suits gov attr' gov attr "$M/config/owned/f" system.posix_acl_access \
    "$(gov log -n1 "$S/f" | sed 's/.*posix_acl_access=//; s/  # .*//')"
omits user:7654 0 'JSON does not' gov log -pn1 --json "$S"
ok '--break-glass bypasses approval' gov access grant --break-glass -m incident lead read "$S"
fresh undone && gov access grant lead read "$S" && gov restore "$S" > out 2>&1
is "$?: $(may 7002 7002 "$S/f")" '0: --' 'gov restore undoes a grant'
fresh guarded && touch "$M/locks/g" && gov attr "$S" gov.guard /locks/g
omits replaced 4 "a guard's refusal is not retried" gov access grant lead read "$S"
fresh frozen && gov freeze -m release "$S" > /dev/null
nok 'a freeze refuses a grant' gov access grant lead read "$S" 2> err

# ---- the command line ----
while read -r want words; do
	eval "gov access $words" 2> err
	is $? "$want" "gov access $words"
done <<'END'
2 set anna read $S
2 grant anna all $S
2 grant anna $S
2 grant no-such-user read $S
2 grant @anna read $S
2 grant '' read $S
2 grant @ read $S
2 grant 4294967295 read $S
2 revoke anna ''
2 revoke --private anna $S
2 show --dry-run
2 show --who ''
1 grant root read $S
1 grant --public anna read $M
1 show $S/none
END
account daemon 7050
like "$(try gov access grant daemon read "$S")" '2: *give the number' 'an ambiguous name'
eval "$(gov --completion bash)"
completes() { COMP_WORDS=(gov access "$@") COMP_CWORD=$(($# + 1)) && _gov && echo "${COMPREPLY[*]}"; }
is "$(completes g; completes grant @roo; completes grant anna w; completes show --who lea)" \
    $'grant\n@root\nwrite\nlead' 'actions, names and levels are completed'
done_testing
