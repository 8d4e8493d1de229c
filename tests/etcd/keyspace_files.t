#!/usr/bin/env bash
# etcd keys under file operations, history, rules, rollouts and quotas.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
need_mounts
need etcdctl jq setfattr
patient_up 1
etcd_up
space=$(host 1)/etcd
# causes DESCRIPTION EVENTS COMMAND...
causes() {
	local before
	before=$(revision)
	settled
	quiet "${@:3}" || result 1 "failed: ${*:3}"
	is "$(events_after "$before")" "$2" "$1"
}
save_like_vi() { mv "$1" "$1~" && echo "$2" > "$1" && rm "$1~"; }

put /app/conf one
lease=$(grant 3600)
put --lease "$lease" /app/leader me
put /registry/pod old
good=$(revision)
settled
is "$(stat -c %a "$space" "$space/app" "$space/app/conf" | xargs)" '700 700 600' \
    "K3: keys are private by default"
causes "K1: an editor's save is one put" 'PUT /app/conf two' save_like_vi "$space/app/conf" two
causes "so is sed -i" 'PUT /app/leader you' sed -i s/me/you/ "$space/app/leader"
echo copied > "$tmp/value"
causes "F12: cp to a new key is one put" 'PUT /app/new copied' cp "$tmp/value" "$space/app/new"
causes "F12: so is cp to the value of a directory" 'PUT /app copied' \
    cp "$tmp/value" "$space/app/%data"
create_empty() { (set -C && : > "$space$1") && wait_for 5 has_key "$1"; }
has_key() { ! is_missing "$1"; }
causes "F12: a file that is closed empty becomes a key" 'PUT /app/empty' create_empty /app/empty
set -C
exec 7> "$space/app/open"
set +C
ok "F12: so does one that stays open" wait_for 5 has_key /app/open
exec 7>&-
rm "$space"/app/{new,%data,empty,open}
causes "chmod is no event" '' chmod 640 "$space/app/conf"
causes "mv deletes and creates" 'DELETE /app/leader PUT /app/chief you' \
    mv "$space/app/leader" "$space/app/chief"
like "$(etcdctl lease timetolive --keys "$lease")" '*/app/chief*' "the lease follows the file"
causes "a child is no event for its parent" 'PUT /app/conf/extra x' put /app/conf/extra x
is "$(cat "$space/app/conf/%data")" two "whose value is now in %data"

put /registry/pod new
causes "gov restore skips leased keys and /registry" 'PUT /app/conf one DELETE /app/conf/extra' \
    gov restore --to "$good" "$space"
like "$(gov restore --to "$good" "$space" 2>&1)" '*left alone: /etcd/app/chief, /etcd/registry*' \
    "S2: and names them"
is "$(field version /app/conf)" 3 "K2: the restored key has a higher version"
causes "rm of a lease file revokes it" 'DELETE /app/chief' sh -c "rm '$space'/%leases/*"
quiet etcdctl del /app/conf
causes "gov undelete also brings back the parents" 'PUT /app/conf one' \
    gov undelete "$space/app/conf"
is "$(field version /app/conf)" 4 "K2: and continues the version"

for key in /password /registry/secret; do
	put "$key" hunter2
	leaked=$(revision)
	put "$key" changed
	ok "gov forget of $key" quiet gov forget "$space$key" 2> /dev/null
	refused "K4: hides the old value from clients" compacted value --rev "$leaked" "$key"
	is "$(value --rev "$(revision)" "$key")" changed "but not the current one"
done
leaked=$(revision)
quiet etcdctl del /registry/secret
ok "gov forget of a deleted key" quiet gov forget "$space/registry/secret" 2> /dev/null
refused "K4: hides it too" compacted value --rev "$leaked" /registry/secret

like "$(gov freeze -m incident "$(host 1)" 2>&1)" '*warning*etcd clients*' "gov freeze warns"
refused "a freeze refuses puts" 'permission denied' put /app/conf frozen
ok "but not leases" quiet etcdctl lease grant 3600
quiet gov thaw "$(host 1)"
setfattr -n gov.approve -v 1 "$space/app"
refused "gov.approve refuses puts" 'permission denied' put /app/conf unapproved
refused "and range deletions" 'permission denied' etcdctl del --prefix /app/
setfattr -x gov.approve "$space/app"
setfattr -n gov.check -v json "$space/app"
nok "a validator rejects an invalid value" put /app/new/key '{' 2> /dev/null
nok "and an empty one" put /app/new/key '' 2> /dev/null
ok "but accepts a valid one" put /app/new/key '{}'
ok "also below a key that predates the rule" put /app/conf/child '{}'
setfattr -x gov.check "$space/app"
quiet gov quota --bytes 4K "$space/app"
refused "a directory quota applies" 'database space exceeded' put /app/big "$(seq 2000)"

put /limit old
exits 1 "a rollout of a key is refused" \
    quiet gov rollout "$space/limit" - --rings host=h1 --manual --detach <<< new
causes "a timed rollback is the alternative" 'PUT /limit new' gov put --confirm 1h "$space/limit" <<< new
quiet gov confirm "$space/limit"

before=$(revision)
ok "rm -r removes the space" rm -r "$space"
like "$(events_after "$before")" '*DELETE /limit*' "and the gateway carries on"
ok "the tree is intact" same 1
done_testing
