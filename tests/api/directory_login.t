#!/usr/bin/env bash
# Single sign-on for people without an account, with OpenLDAP behind nslcd.  The test has its own
# network and mounts, so the machine's NSS configuration stays as it is.
# shellcheck disable=SC2016,SC2317
if [ -z "${GOV_OWN_NSS:-}" ] && unshare --mount --net true 2> /dev/null; then
	GOV_OWN_NSS=1 exec unshare --mount --net sh -c 'ip link set lo up && exec "$0"' "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
[ -n "${GOV_OWN_NSS:-}" ] || skip_all "this test needs mount and network namespaces"
unpacked=${GOV_DEBIANS:-/var/cache/govfs-debian}/services
PATH=$PATH:/usr/sbin:$unpacked/usr/sbin:$unpacked/usr/bin
LD_LIBRARY_PATH=$(printf '%s:' "$unpacked"/{,usr/}lib/*-linux-*)$unpacked/usr/lib
export LD_LIBRARY_PATH
need curl jq ldapmodify nslcd setpriv slapd
make_tmp

# ---- the directory ----

url=ldap://127.0.0.1:$(free_port)
uuid=3f2b8c1e-5d47-4a09-9c6e-7b1d2e8f4a30
mkdir "$tmp/ldap" "$tmp/etc" && mount -t tmpfs none /run && mkdir /run/nslcd
printf '%s: files ldap\n' passwd group > "$tmp/etc/nsswitch.conf"
printf '%s\n' "uri $url" 'base o=test' 'ignorecase yes' > "$tmp/etc/nslcd.conf"
chmod 600 "$tmp/etc/nslcd.conf"
mount -t overlay -o "lowerdir=$tmp/etc:/etc" none /etc || skip_all "there is no overlayfs"
cat > "$tmp/slapd.conf" << END
$(printf "include $unpacked/etc/ldap/schema/%s.schema\n" core cosine nis)
moduleload $unpacked/usr/lib/ldap/back_mdb.so
database mdb
suffix o=test
rootdn o=test
rootpw secret
directory $tmp/ldap
END
slapd -d 0 -f "$tmp/slapd.conf" -h "$url" &
slapd=$!
ldap() { ldapmodify -a -x -H "$url" -D o=test -w secret <<< "$(printf '%s\n' "$@")" > /dev/null; }
add_person() {
	ldap "dn: uid=$1,o=test" objectClass:{account,posixAccount} {uid,cn}:"$1" \
	    {uidNumber,gidNumber}:"$2" homeDirectory:/
}
wait_for 5 ldap 'dn: o=test' objectClass:organization o:test 2> /dev/null
add_person ann@example.com 7001
add_person $uuid 7002
add_person bob 7003
add_person robot 999
add_person dora 7004
add_person emil 7005
ldap 'dn: uid=emil,o=test' changetype:modify add:uid uid:e.smith
ldap 'dn: cn=web,o=test' objectClass:posixGroup cn:web gidNumber:7100 memberUid:ann@example.com
nslcd -n &
nslcd=$!
wait_for 5 id bob > /dev/null 2>&1 || bail_out "nslcd does not answer"

# ---- govfs ----

patient_up 1
api=http://$(cluster web 1 | cut -d/ -f3)/api/v1
install -d -m 770 -g 7100 "$(host 1)/config/web"
create() { gov token --state "$(state 1)" create "$@"; }
token=$(create sso --proxy --nss)
request() { # PERSON ROUTE [OPTION...]
	curl -q --noproxy '*' -sN --max-time 120 -H "X-Govfs-Proxy-Token: $token" \
	    -H "X-Govfs-User: $1" -H 'X-Govfs-CSRF: 1' "${@:3}" "$api/$2"
}
outcome() { request "$@" | jq -r 'if .code then .code + ": " + .cause else .uid // .ok end'; }
save() { outcome "$1" files/config/web/f -X PUT -H 'If-None-Match: *' -d x; }

nok "--nss needs --proxy" create other --nss 2> /dev/null
like "$(gov token --state "$(state 1)" list)" '*sso*proxy, nss*' "the list shows the option"
is "$(outcome ann@example.com whoami) $(outcome $uuid whoami)" '7001 7002' \
    "a name may be an address or a UUID"
like "$(token=$(create plain --proxy) outcome bob whoami)" \
    'unauthenticated: bob has no govfs account;*' "another proxy token still needs an account"
like "$(token=$(create api) outcome bob whoami)" 'unauthenticated: the token is unknown*' \
    "and an API token names nobody"
like "$(outcome eve whoami)" 'unauthenticated: eve *unknown to the user directory*' \
    "an unknown person is told so"
for name in root daemon nobody robot; do
	like "$(outcome $name whoami)" 'unauthenticated: * is a system user*' "$name is refused"
done
like "$(save $uuid)" 'permission_denied*' "a person outside the group cannot write"
like "$(token=$(create viewer --proxy --nss --read-only) save ann@example.com)" '*read-only*' \
    "nor can a member through a read-only token"
is "$(save ann@example.com) $(stat -c %u "$(host 1)/config/web/f")" 'true 7001' "a member can"
like "$(gov log "$(host 1)/config/web/f")" '*ann@example.com*' "and history has the name"
like "$(outcome bob tokens -d '{"name":"mine"}')" '*would outlive*' "nobody gets a lasting token"

add_account bob 5003
is "$(outcome bob whoami) $(outcome BOB whoami)" '5003 5003' "an account prevails, in any spelling"
gov account --state "$(state 1)" suspend bob > /dev/null
for name in bob BOB; do
	like "$(outcome $name whoami)" "unauthenticated: $name has a suspended account;*" \
	    "so does its suspension, for $name"
done

add_account Dora 5005 --read-only
like "$(outcome dora whoami)" 'unauthenticated: dora *the account Dora;*' \
    "another case of an account's name is refused"
is "$(outcome e.smith whoami)" 7005 "an alias works"
add_account emil 5006 --read-only
like "$(outcome e.smith whoami)" 'unauthenticated: e.smith *the account emil;*' \
    "unless the person has an account"
add_account short-name 7002
is "$(outcome $uuid whoami)" 7002 "an account with a person's user ID does not block that person"
gov account --state "$(state 1)" suspend short-name > /dev/null
like "$(outcome $uuid whoami)" 'unauthenticated: * has a suspended account*' \
    "but its suspension does"
gov account --state "$(state 1)" resume short-name > /dev/null

ldap 'dn: cn=web,o=test' changetype:modify delete:memberUid
like "$(outcome ann@example.com files/config/web/f)" 'permission_denied*' \
    "leaving a group takes effect at once"
request $uuid 'watch?path=config' > "$tmp/watch" &
watch=$!
wait_for 5 test -s "$tmp/watch"
ldap "dn: uid=$uuid,o=test" changetype:delete
like "$(outcome $uuid whoami)" 'unauthenticated*' "so does a removal from the directory"
ok "which ends the person's watch" wait_for 10 grep -q unauthenticated "$tmp/watch"
kill $watch 2> /dev/null

# ---- a directory that hangs ----

add_account carl 5004 --groups 7100
like "$(request carl 'blame?path=config/web/f')" '*"ann@example.com (ann@example.com)"*' \
    "blame names the person"
add_person fay 7006
install "$GOV" "$GOV_BUILD/govfs-web" "$tmp"
local_login() { # UID: prints the token of a login through 'gov web'
	setpriv --reuid "$1" --regid "$1" --clear-groups "$tmp/gov" web --state "$(state 1)" --json |
	    jq '{code}' | curl -q --noproxy '*' -s --json @- "$api/login" | jq -r .token
}
person() { # TOKEN [OPTION...]
	curl -q --noproxy '*' -s --max-time 120 -H "Authorization: Bearer $1" "${@:2}" \
	    "$api/whoami" | jq -r .person
}
fay=$(local_login 7006) root=$(local_login 0)
is "$(person "$fay") $(person "$(local_login 7999)")" 'fay 7999' \
    "a login through 'gov web' has the directory's name, or else the user ID"
is "$(curl -q --noproxy '*' -s -H "Authorization: Bearer $fay" --json '{}' \
    "${api%/v1}/control/whoami" | jq -r .person)" fay "also in a POST"
kill -STOP $slapd
request carl 'blame?path=config/web/f' > /dev/null &
blame=$!
# More than libuv has threads.  These clients give up while their lookups run or are queued.
for i in {1..6}; do
	person "$fay" --max-time 2 > /dev/null &
	impatient[i]=$!
done
wait "${impatient[@]}"
is "$(person "$root" --max-time 5)" root "a local user's login works while directory users wait"
waiting=()
for i in {1..20}; do
	outcome ann@example.com whoami > "$tmp/slow.$i" &
	waiting+=($!)
done
is "$(outcome carl whoami --max-time 9)" 5004 "an account works while logins and a blame hang"
ok "and so does the mount" gov put "$(host 1)/config/other" <<< x
wait "${waiting[@]}"
like "$(sort -u "$tmp"/slow.*)" 'try_again: the user directory does not answer*later' \
    "the others are told why they cannot log in"
kill $blame 2> /dev/null
ok "a reload does not wait for their lookups" cluster restart 1
kill -CONT $slapd
is_back() { [ "$(outcome ann@example.com whoami)" = 7001 ]; }
ok "they can log in when the directory is back" wait_for 10 is_back
kill $slapd
wait $slapd
like "$(outcome ann@example.com whoami)" 'try_again:*' "nobody is unknown while the server is down"
kill $nslcd
wait $nslcd
like "$(outcome ann@example.com whoami)" 'try_again:*' "or while nslcd is"
done_testing
