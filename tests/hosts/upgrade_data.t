#!/usr/bin/env bash
# A rolling upgrade from the newest release carries over rules, proposals, znodes, history,
# rollouts in progress, backups and the archive.  The mixed cluster keeps one digest.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
need_mounts
need jq python3 setfattr setpriv
need_release 4b547d32
old=$release new=$GOV_BUILD

use() { export GOV=$1/gov GOVFSD=$1/govfsd GOVFS_DOORS=$1/govfs-doors; }
gov() { "$GOV" "$@"; }
as_user() { # UID HOST GOV-ARGUMENTS...
	install -D -t "$tmp/bin" "$GOV" # other users may not be able to reach the build
	(cd "$(host "$2")" && TMPDIR=$tmp/public setpriv --reuid "$1" --regid "$1" --groups 5000 \
	    "$tmp/bin/gov" "${@:3}") > "$tmp/output" 2>&1
}
zookeeper() { python3 -c "import zk; c = zk.Client('$gateway'); $1; c.close()"; }
hosts_read() { [ "$(cat "$DIR"/[123]/gov/config/"$1" | xargs)" = "$2" ]; }
upgrade() { cluster kill "$1" && cluster start "$1" && cluster ready 60; }
newest_level=$(sed -n 's/.*LEVEL_NEWEST = \([0-9]*\),/\1/p' "$GOV_SRC/src/lib/command/command.h")
level_raised() { grep -qw "level $newest_level" "$DIR/1/log"; }

# ---- the old release stores the data ----

use "$old"
store_up
patient_up 3
install -d -m 1777 "$tmp/public"
sed -i 's/^\[host\]/&\nlabels = ring=canary/' "$(cluster conf 2)"
ships prod 1 2 3
cluster ready 60
wait_for 10 sh -c "'$GOV' backup --verify '$(url prod)' > /dev/null"
gateway=$(cluster zookeeper | sed -n 3p)
config=$(host 1)/config

mkdir "$config"/{checked,app}
install -d -m 2775 -g 5000 "$config/approved"
wait_for 5 setfattr -n gov.check -v '*.json: json' "$config/checked"
setfattr -n gov.approve -v 1 "$config/approved"
first_rev=$(gov put --print-rev "$config/checked/a.json" <<< '"first"')
gov put "$config/checked/a.json" <<< '"second"'
for name in mixed upgraded; do
	exits 9 "the old release stores a proposal" \
	    as_user 5001 1 put "$config/approved/$name" <<< $name
done
wait_for 10 zookeeper "c.create('/queue'); c.create('/node', b'a'); c.set('/node', b'b')"
zookeeper "[c.create('/queue/n', mode=zk.SEQUENTIAL) for _ in range(3)]"
zookeeper "c.delete('/queue/n0000000002')"
znode=$(zookeeper "print(c.get('/node'))")
wait_for 5 grep -q canary "$(host 1)/nodes/h2/labels"
for name in finished aborted; do
	echo old > "$config/app/$name"
	# The health check kills the rollout's process while only the canary has the new file.
	(
		exec "$GOV" rollout "$config/app/$name" - --rings canary,all --wait 1s \
		    --until "kill -KILL $BASHPID" <<< new
	) &> /dev/null &
	wait $! 2> /dev/null
	ok "the old release leaves a rollout in progress" \
	    wait_for 5 hosts_read app/$name "old new old"
done
gov backup -m "$(host 1)" "$tmp/backup.tar" > /dev/null
archived 1

# ---- mixed ----

use "$new"
upgrade 1
upgrade 2
wait_for 5 gov transfer h1 --state "$(state 1)" > /dev/null
ok "a new host freezes a directory" gov freeze -m release "$config/checked" > /dev/null
nok "... which the old host obeys" gov put "$(host 3)/config/checked/b.json" <<< 1 2> /dev/null
ok "... and thaws" "$old/gov" thaw "$(host 3)/config/checked"
ok "a proposal is approved in the mixed cluster" as_user 5002 2 approve 1
ok "... and applied everywhere" wait_for 5 hosts_read approved/mixed "mixed mixed mixed"
is "$(cluster add observer)" 4 "a new host joins the mixed cluster"
ok "old and new hosts have one digest" wait_for 5 same 1 2 3 4
nok "the feature level waits for the old host" level_raised

# ---- upgraded ----

old_gateway=$(cat "$DIR/3/doors.pid")
kill "$old_gateway"
upgrade 3
wait_for 5 test ! -e "/proc/$old_gateway/exe"
cluster zookeeper > /dev/null
ok "the feature level rises after the last upgrade" wait_for 20 level_raised
nok "the validator still rejects" gov put "$config/checked/a.json" <<< '{' 2> /dev/null
ok "history is intact" gov restore --to "$first_rev" "$config/checked/a.json" > /dev/null
is "$(cat "$config/checked/a.json")" '"first"' "... with its contents"
ok "the other proposal can be approved" as_user 5002 3 approve 2
ok "... and is applied" wait_for 5 hosts_read approved/upgraded "upgraded upgraded upgraded"
wait_for 10 zookeeper 'c.sync()'
is "$(zookeeper "print(c.get('/node'))")" "$znode" "a znode keeps its data, versions and zxids"
like "$(zookeeper "print(c.create('/queue/n', mode=zk.SEQUENTIAL))")" "*n0000000003*" \
    "a sequence counter continues"
ok "a rollout can be finished" gov rollout "$config/app/finished" --until true > /dev/null
ok "... on all hosts" wait_for 5 hosts_read app/finished "new new new"
ok "a rollout can be aborted" gov rollout --abort "$config/app/aborted" > /dev/null
ok "... on all hosts" wait_for 5 hosts_read app/aborted "old old old"
ok "all hosts have one digest" wait_for 5 same 1 2 3 4

ok "archiving continues" archived 1
ok "the archive of both releases is intact" gov backup --verify "$(url prod)" > /dev/null
fetched "$(url prod)" "$first_rev"
is "$(cat "$tmp/fetched/config/checked/a.json")" '"first"' "... with a revision of the old one"
fetched "$(url prod)"
is "$(cat "$tmp/fetched/config/app/finished")" new "... and the latest"
ok "a backup of the old release starts a new cluster" new_host 5 --from "$tmp/backup.tar"
is "$(cat "$(host 5)"/{config/checked/a.json,zk/node})" $'"second"\nb' "... with its data"
done_testing
