#!/usr/bin/env bash
# gov account revoke, read-only grants and the list of grants, judged by etcdctl and the mount.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/etcd/helpers.sh
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need etcdctl jq setfacl setpriv
patient_up 1
export GOV_STATE=$DIR/1/state
space=$(host 1)/etcd
for account in root:0 app:4001 team:4002; do
	gov account add "${account%:*}" --uid "${account#*:}" <<< password > /dev/null
done
printf '[doors]\netcd_auth = password\n' >> "$DIR/1/govfs.conf"
as() { ETCDCTL_USER=$1:password "${@:2}"; }
denied() { like "$(as "${@:2}" 2>&1)" '*etcdserver: permission denied*' "E6: $1"; }
can() { setpriv --reuid "$1" --regid "$1" --clear-groups test "-$2" "$space/$3"; }
grants() {
	gov account grants --json "$@" | jq -r '"\(.account):\(.prefix):\(.read_only)"' | sort | xargs
}

is "$(grants)" '' 'a new cluster has no grants'
gov account grant app /app/ && gov account grant team /app/ --read-only
etcd_up
lease=$(as app etcdctl lease grant 600 | cut -d ' ' -f 2)
for key in /app /app/db/password /app/top; do as app put "$key" first; done
as app put --lease "$lease" /app/leader first
is "$(grants)" 'app:/app/:false team:/app/:true' 'the list has each grant once'
is "$(grants team)" team:/app/:true 'or those of one account'
is "$(as team value /app/db/password)" first 'a read-only grant covers later keys'
denied 'it allows no overwrite' team put /app/top x
denied 'no new key' team put /app/new x
denied 'and no deletion' team etcdctl del /app/db/password

nok 'a part of a grant cannot be revoked' gov account revoke app /app/db/ 2> /dev/null
nok 'nor become read-only' gov account grant --read-only app /app/db/ 2> /dev/null
nok 'a mistyped prefix is an error' gov account revoke app /ap/ 2> /dev/null
nok 'so is an account that ACLs do not restrict' gov account revoke root /app/ 2> /dev/null
exits 2 'revoke takes no option' gov account revoke --read-only app /app/ 2> /dev/null

ok 'a grant is revoked' gov account revoke app /app/ 2> /dev/null
omits ': ?4001' 0 'the account has no file and no ACL entry' getfacl -Rnp "$space/app"
omits 4001 0 'nor may it search the keyspace' getfacl -np "$space"
denied 'it cannot read' app value /app/top
is "$(as team value /app/leader)" first 'other grants stay, and so does a leased key'
before=$(rev 1)
ok 'a revocation can be repeated' gov account revoke app /app/ 2> /dev/null
is "$(rev 1)" "$before" 'and changes nothing then'
gov account grant app /app/public/
ok 'a narrower grant works' as app put /app/public/page x
denied 'it does not return the keys that the account created' app value /app/db/password
denied 'nor lets it overwrite them' app put /app/top mine
nok 'the mount agrees' can 4001 r app/top

gov account grant team /app/jobs/ && as team put /app/jobs/1 x
gov account grant --read-only team /app/
is "$(grants team)" 'team:/app/:true team:/app/jobs/:false' 'a repeated grant keeps one below it'
ok 'that one is revoked' gov account revoke team /app/jobs/ 2> "$tmp/said"
is "$(grep withdrew "$tmp/said")" 'gov: withdrew the read-write grant of /app/jobs/' 'and named'
is "$(as team value /app/jobs/1)" x 'the wider grant still allows reading'
denied 'but not writing' team put /app/jobs/1 y

ok 'a read-only grant replaces a read-write one' gov account grant --read-only app /app/public/
is "$(as app value /app/public/page)" x 'the account reads its former key'
denied 'and cannot write it' app put /app/public/page y

gov account grant app /undo/ && as app put /undo/gone x && as app put /undo/value good
before=$(rev 1)
as app etcdctl del /undo/gone > /dev/null && as app put /undo/value bad
gov account grant --read-only app /undo/ && gov account grant team /undo/
like "$(gov restore --content-only "$space/undo/value" 2>&1)" '*was private then*--publish*' \
    "a restore asks before it gives a private value to the key's new owner"
gov restore --content-only --publish "$space/undo/value" &> /dev/null
is "$(as team value /undo/value)" good "the guide's rollback undoes the value, and not a grant"
gov restore --content-only --publish --to "$before" "$space/undo" &> /dev/null
is "$(as team value /undo/gone)" x 'a grant covers a key that was deleted before, and is restored'
is "$(as app value /undo/gone)" x 'its former owner, now read-only, reads that key'
denied 'and cannot write it' app put /undo/gone y
gov account grant app /undo/jobs/
like "$(gov account revoke app /undo/ 2>&1)" '*read-only grant of /undo/*write grant of /undo/jobs/*' \
    'revoke names each grant that it withdrew'
gov account revoke team /undo/ 2> /dev/null

gov account grant app /wide/
for key in /wide/{secret,a/secret,a/kept,a/kept/key,b/key,c/key}; do as app put "$key" x; done
gov account grant app /wide/a/kept/ 2> "$tmp/said"
like "$(cat "$tmp/said")" '*--keep /wide/a/kept/*' 'a grant within a wider one names --keep'
for keep in /else/ /wide/ /wide/a ''; do
	exits 2 "--keep refuses '$keep'" gov account revoke app /wide/ --keep "$keep" 2> /dev/null
done
nok 'and a prefix without keys' gov account revoke app /wide/ --keep /wide/typo/ 2> /dev/null
exits 2 'and a second --keep' \
    gov account revoke app /wide/ --keep /wide/a/kept/ --keep /wide/b/ 2> /dev/null
ok 'which changes nothing' as app put /wide/secret y
ok 'revoke keeps prefixes' \
    gov account revoke app /wide/ --keep /wide/a/kept/,/wide/b/ 2> "$tmp/said"
like "$(cat "$tmp/said")" '*kept*/wide/a/kept/*kept*/wide/b/*' 'and names them'
for key in /wide/{a/kept/key,a/kept/new,b/key}; do ok "$key stays" as app put "$key" y; done
for key in /wide/{secret,a/secret,a/kept,c/key}; do denied "$key is revoked" app value "$key"; done
denied 'and so are new keys' app put /wide/a/new x
like "$(grants app)" '*app:/wide/a/kept/:false app:/wide/b/:false' 'the kept prefixes are grants'
gov account revoke app /wide/ 2> /dev/null
denied 'a plain revocation ends them' app value /wide/b/key

mkdir -m 700 "$space/queue" "$tmp/queue"
(umask 077 && cd "$tmp/queue" && touch {100..399} stays) && gov apply "$tmp/queue" "$space/queue" > /dev/null
rm "$space"/queue/{100..249} &
ok 'a grant succeeds while keys are deleted' gov account grant app /queue/
wait $!
ok 'and covers all that remain' as app etcdctl get --prefix /queue/ > /dev/null
rm "$space"/queue/{399..250} &
ok 'so does a revocation' gov account revoke app /queue/ 2> /dev/null
wait $!
omits 4001 0 'which leaves no entry' getfacl -Rnp "$space/queue"

gov account grant app /old/ && as app put /old/db/password first
setfacl -R -n -x u:4001,d:u:4001 "$space/old"
ok 'a grant follows a withdrawal with setfacl' gov account grant app /old/public/ 2> /dev/null
denied 'and returns no old key either' app value /old/db/password
for prefix in /report/ /audit/db/; do
	top=${prefix%db/}
	gov account grant app "$top" && as app put "${top}db/password" first
	setfacl -R -n -x u:4001,d:u:4001 "$space$top"
	gov account grant --read-only app $prefix
	denied "nor does a read-only grant of $prefix allow writing" app put "${top}db/password" x
done
install -d -m 700 "$space/own" && install -d -m 700 -o 4001 "$space"/own/{a,b}
like "$(gov account grant app /own/a/ 2>&1)" '*own/b belongs to the account*' \
    'a grant names a directory that an operator gave to the account'
ok 'and leaves it with the account' as app put /own/b/key x

gov account grant app /window/ && as app put /window/key x
gov attr "$space/window" gov.freeze '2001-01-01 - 2099-01-01'
like "$(gov account revoke app /window/ 2>&1)" '*--break-glass*' 'a freeze window refuses revoke'
ok 'and its advice works' gov account revoke --break-glass -m leak app /window/ 2> /dev/null
denied 'the account has lost the keys in the window' app value /window/key
like "$(gov log "$space/window")" '*leak*' 'the log has the reason'
exits 2 'other actions record no message' gov account suspend -m leak app 2> /dev/null

install -d -m 750 -g 4100 "$space/shared"
gov account grant app /shared/ && as app put /shared/key x
gov account revoke app /shared/ 2> /dev/null && gov account grant app /shared/other/
denied "the account's own group gives no access" app value /shared/key
nok "the directory's group gains none" \
    setpriv --reuid 4100 --regid 4100 --clear-groups test -r "$space/shared/key"
gov account set app --groups 4100 && chmod g+r "$space/shared/key"
like "$(gov account revoke app /shared/ 2>&1; echo "exit $?")" '*read etcd/shared/key*exit 1' \
    'remaining access is a failure that names the file'

etcd_kill 1 # refusals are logged once in ten seconds
etcd_up
echo x > "$space/app/replacement" && setfacl -b "$space/app/replacement"
chmod 600 "$space/app/replacement" && mv "$space/app/replacement" "$space/app/top"
denied 'one unreadable key fails a range' team etcdctl get --prefix /app/
ok 'the log names that key' grep -rqs 'user team, key /app/top' "$DIR/1" --include='*log' \
    --exclude-dir=gov

gov account remove team
is "$(grants 4002)" null:/app/:true "a removed account's grant is listed by its uid"
like "$(gov account add next --uid 4002 --no-password 2>&1)" '*uid 4002 already has access*' \
    'a new account with that uid is warned'
gov account remove next
ok 'the grant is revoked by its uid' gov account revoke 4002 /app/ 2> /dev/null
is "$(grants 4002)" '' 'and is gone'
done_testing
