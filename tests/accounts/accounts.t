#!/usr/bin/env bash
# Accounts, API tokens and logins on three hosts, and in a cluster restored from a backup.
. "$(dirname "$0")/../lib.sh"
need_mounts
need jq python3 setpriv
patient_up 3

# ask HOST FILTER KEY=VALUE...: one control request
ask() {
	python3 -S - "$(state "$1")/control" "${@:3}" <<-'END' | jq -rc ".refusal // ($2)"
	import json, os, socket, sys
	request = {k: v == "true" or v for k, v in (a.split("=", 1) for a in sys.argv[2:])}
	s = socket.socket(socket.AF_UNIX)
	os.chdir(os.path.dirname(sys.argv[1]))
	os.setuid(int(os.environ.get("PEER_UID", os.getuid())))
	s.connect("control")
	s.sendall(json.dumps(request).encode() + b"\n")
	print(s.makefile().readline())
	END
}
login() { ask "$1" .token request=login "account=$2" "password=$3" "${@:4}"; }
who() { sync_host "$(host "$1")"; ask "$1" "${3:-.account}" request=whoami "token=$2" "${@:4}"; }
cp "$(type -P gov)" "${tmp:?}/gov"
as_user() { setpriv --reuid 3001 --regid 3001 --groups 77 "$tmp/gov" "$@"; }
on=(--mount "$(host 1)")
mkdir -p "$(host 1)"/config/{shop/db,mail}

ok 'an account is added, from a password file saved on Windows' \
    gov account add deploy --uid 2001 --groups 50,51 "${on[@]}" <<< $'\xef\xbb\xbfsecret one\r'
nok 'adding it again fails' gov account add deploy --uid 0 --no-password "${on[@]}"
exits 2 'a short password is refused' gov account add short --uid 2002 "${on[@]}" <<< abc
nok 'an ordinary user cannot add accounts' as_user account add x --uid 0 --no-password "${on[@]}"
nok 'or list them' as_user account list "${on[@]}"
session=$(login 2 deploy 'secret one')
is "$(who 3 "$session" '[.account, .uid, .groups]')" \
    '["deploy",2001,[50,51]]' 'a login is valid on another host'
ok 'and is logged' grep -q 'account deploy logged in' "$DIR/2/log"
is "$(login 2 nobody 'secret one')" login_failed 'an unknown account fails like a wrong password'
for i in 1 2 3 4 5 6; do login 2 deploy "wrong $i" source=stale > /dev/null; done
is "$(login 2 deploy 'secret one' source=stale)" \
    too_many_logins 'repeated failures block that address'
shared=$(login 2 deploy 'secret one' source=other shared=true)
is "$(who 2 "$shared")" deploy 'but no other address'
is "$(login 2 deploy 'secret one' shared=true)" "$shared" 'gateway clients share a login'
for i in 1 2 3 4 5 6; do PEER_UID=3001 login 2 deploy wrong "source=forged$i" > /dev/null; done
is "$(PEER_UID=3001 login 2 deploy 'secret one' source=forged)" too_many_logins \
    'an ordinary user cannot avoid the limit by naming a source'
nok 'or put that source in the log' grep -q forged "$DIR/2/log"
local_login=$(PEER_UID=3001 ask 2 .token request=login-local)
ok 'the log identifies the user of a login link' grep -q 'local user 3001 logged in' "$DIR/2/log"
ask 2 .ok request=logout "token=$local_login" > /dev/null

is "$(ask 1 .ok request=part part=drains host=none "token=$session")" operator_only \
    'an ordinary account cannot drain a host'
gov account set deploy --operator "${on[@]}"
third=$(gov status --json --state "$(state 3)" | jq -r .name)
for part in drains:true votes:true observes:root_only; do
	is "$(ask 1 .ok request=part "part=${part%:*}" "host=$third" "token=$session")" "${part#*:}" \
	    "an operator requests $part"
done

token=$(gov token create ci --account deploy --path config/shop,config/mail "${on[@]}")
gov account set deploy --path "$(host 1)/config/shop/db" --read-only "${on[@]}"
is "$(who 2 "$token" '[.read_only, .paths]')" '[true,["config/shop/db"]]' \
    "a token has its own and its account's restrictions"
gov account set deploy --path status "${on[@]}"
is "$(who 2 "$token")" out_of_scope 'disjoint paths allow nothing'
is "$(ask 3 .ok request=logout "token=$session")" true 'a restricted user can log out'
is "$(who 2 "$session")" unauthenticated 'the login ends on every host'
gov account set deploy --path / --read-write "${on[@]}"
is "$(ask 1 .ok request=password account=deploy \
    'password=secret one' 'new_password=secret two')" true 'a user changes their password'
is "$(who 2 "$shared") $(who 2 "$token")" \
    'unauthenticated deploy' 'that ends logins, not API tokens'
is "$(login 2 deploy 'secret one' shared=true)" login_failed 'a remembered password stops working'

like "$(as_user token create mine "${on[@]}" 2>&1; echo "exit $?")" \
    '*gov account add NAME --uid 3001*gov token create mine --account NAME*exit 1' \
    'a local user gets no token, but is told how to get one'
local_login=$(PEER_UID=3001 ask 1 .token request=login-local)
is "$(who 1 "$local_login" '[.uid, .privileged]')" '[3001,false]' 'the user can still log in'
is "$(ask 1 .ok request=token-create name=x "token=$local_login")" not_permitted \
    'but that login gets no token either'
own=$(gov token create mine "${on[@]}")
is "$(as_user token list --json "${on[@]}")" '' "the user sees nobody else's token"
nok "and cannot revoke another's" as_user token revoke ci "${on[@]}"
nok 'or create one for an account' as_user token create x --account deploy "${on[@]}"
nok 'or for a proxy' as_user token create x --proxy "${on[@]}"
exits 2 'an empty --path is refused' gov token create x --path '' "${on[@]}"
is "$(ask 1 .ok request=token-create name=x "token=$own")" \
    not_permitted 'a token cannot create tokens'
is "$(who 1 "$own" .uid as=deploy)" unauthenticated 'or act as an account'
proxy=$(gov token create sso --proxy "${on[@]}")
is "$(who 2 "$proxy" .uid as=deploy) $(who 2 "$proxy")" \
    '2001 unauthenticated' 'a proxy token acts only as an account'

shared=$(login 2 deploy 'secret two' shared=true)
ok 'an account is suspended' gov account suspend deploy "${on[@]}"
is "$(who 2 "$shared") $(who 3 "$token") $(who 2 "$proxy" .uid as=deploy)" \
    'unauthenticated unauthenticated unauthenticated' 'no login, token or proxy acts as it'
is "$(login 2 deploy 'secret two' shared=true)" login_failed 'it cannot log in'
ok 'and the log says why' grep -q 'failed for deploy .*suspended' "$DIR/2/log"
is "$(ask 1 .ok request=password account=deploy 'password=secret two' 'new_password=secret six')" \
    login_failed 'or change its password'
gov account set deploy --no-operator "${on[@]}"
like "$(gov account list "${on[@]}")" '*deploy*suspended, read-write*' 'a change keeps the suspension'
exits 2 'resume takes no settings' gov account resume deploy --read-only "${on[@]}"
gov account resume deploy "${on[@]}"
is "$(who 2 "$token") $(who 2 "$shared")" 'deploy unauthenticated' 'a resume restores only tokens'
like "$(login 2 deploy 'secret two' shared=true)" 'gov_*' 'and the password that was just refused'

brief=$(gov token create brief --expires 1s "${on[@]}")
has_expired() { [ -n "$brief" ] && [ "$(who 1 "$brief")" = unauthenticated ]; }
ok 'a token expires' wait_for 5 has_expired
gov freeze "$(host 1)" -m test > /dev/null
ok 'a freeze does not block a revocation' gov token revoke mine "${on[@]}"
gov thaw "$(host 1)" > /dev/null
is "$(who 3 "$own")" unauthenticated 'the revoked token is refused'
nok 'no secret is stored or logged' \
    grep -rqaF -D skip -e 'secret two' -e "${token: -48}" "$(state 1)" "$DIR/1/log"
is "$(digest 3)" "$(digest 1)" 'all hosts store the same'

gov quota "$(host 1)" --max-file 2M
gov quota "$(host 1)/config/shop" --files 10
head -c 1500000 /dev/zero > "$(host 1)/config/shop/large"
gov account add away --uid 2003 --no-password "${on[@]}"
gov account suspend away "${on[@]}"
gov backup "$tmp/backup.tar" "${on[@]}" > /dev/null
is "$(tar -tf "$tmp/backup.tar" 2>&1 > /dev/null)" '' 'tar reads the backup without warnings'

cluster kill 2
cluster kill 3
lost_quorum() { ! grep -qx ok "$(host 1)/.gov/health"; }
wait_for 10 lost_quorum
session=$(login 1 deploy 'secret two')
is "$(ask 1 .account request=whoami "token=$session")" deploy 'logging in works without a quorum'
cluster down

rm -r "${DIR:?}"
cat > "$tmp/gov-from" <<END
#!/bin/sh
[ "\$1" != init ] || set -- "\$@" --from "$tmp/backup.tar"
exec "$tmp/gov" "\$@"
END
chmod +x "$tmp/gov-from"
GOV=$tmp/gov-from cluster up 1
is "$(who 1 "$token") $(who 1 "$own")" 'deploy unauthenticated' 'a restored cluster has the tokens'
like "$(login 1 deploy 'secret two')" 'gov_*' 'and the passwords'
is "$(gov account list --json "${on[@]}" | jq -r 'select(.suspended).account')" away 'and suspensions'
is "$(gov quota --json "$(host 1)/config/shop" | jq -sc '.[0] | [.files_limit, .bytes]')" \
    '[10,1500000]' 'and the quotas, with a file above the default size limit'
gov account remove deploy "${on[@]}"
gov account add deploy --uid 2001 --no-password "${on[@]}"
is "$(who 1 "$token")" unauthenticated 'a new account does not inherit tokens'
is "$(login 1 deploy '')" login_failed 'an account without a password cannot log in'
done_testing
