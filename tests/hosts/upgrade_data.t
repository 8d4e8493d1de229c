#!/usr/bin/env bash
# A rolling upgrade from the last release carries over rules, proposals, history, rollouts in
# progress, accounts, ACLs, quotas, the data of all gateways, backups and the archive.  The mixed
# cluster keeps one digest, and a host of it can be downgraded.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
# shellcheck source=tests/upgrades.sh
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl etcdctl jq python3 setfacl setfattr setpriv
need_release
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
level_raised() { uses_newest_level 1; }
history() { # everything that is retained about config/checked, up to the upgrade
	local rev
	gov log --json "$config/checked" | jq -c "select(.rev <= $last_rev) | [.rev, .time_ns, .ops]"
	for ((rev = first_rev; rev <= last_rev; rev++)); do
		find "$(host "$1")/.gov/rev/$rev/config/checked" -printf '%P %m %s %T@\n' \
		    -type f -exec cat {} +
	done
}

# ---- accounts, ACLs, quotas and the gateways ----

etcd() { ETCDCTL_API=3 etcdctl --endpoints "$etcd" --command-timeout 60s "$@"; }
nacos() { curl -qfs "http://$nacos/nacos/v1/$1" "${@:2}"; }
apollo() { curl -qfs "http://$apollo/configs/shop/default/application"; }
start_gateways() {
	etcd=$(cluster etcd | sed -n 3p) nacos=$(cluster nacos | sed -n 3p)
	apollo=$(cluster apollo | sed -n 3p)
}
control() { # JQ_FILTER JSON: a request to host 3
	python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.argv[2].encode() + b"\n")
print(s.makefile().readline())' "$(state 3)/control" "$2" | jq -r "$1"
}
reads() { setpriv --reuid "$1" --regid "$1" --clear-groups cat "$2" 2> /dev/null; }

store_service_data() {
	local lease
	gov account --state "$(state 1)" add ann --uid 5001 <<< ann-password > /dev/null
	token=$(gov token --state "$(state 1)" create ci --account ann)
	mkdir "$config"/{private,limited}
	(umask 077 && echo secret > "$config/private/f")
	setfacl -m u:5001:r "$config/private/f"
	setfacl -m d:u:5001:r,d:o::- "$config/private"
	gov quota --files 1 "$config/limited" > /dev/null && echo 1 > "$config/limited/first"
	start_gateways
	etcd_rev=$(etcd put -w json /app/key one | jq .header.revision)
	lease=$(etcd lease grant 3600 | cut -d' ' -f2)
	etcd put /app/key two > /dev/null && etcd put --lease "$lease" /app/leased x > /dev/null
	wait_for 10 nacos cs/configs -d 'dataId=app&group=G&type=json&content={}' -o /dev/null
	nacos ns/instance -d 'serviceName=web&ip=192.0.2.1&port=80&ephemeral=false' -o /dev/null
	mkdir -p "$(host 1)/apollo/shop/default"
	echo timeout=30 > "$(host 1)/apollo/shop/default/application.properties"
	wait_for 10 apollo > /dev/null
	gateway_data=$(read_gateway_data)
	like "$gateway_data" '*"version":2*"lease"*one*{}*192.0.2.1*"timeout":"30"*' \
	    "the old release stores etcd, Nacos and Apollo data"
}

read_gateway_data() {
	etcd get -w json --prefix /app/ | jq -c .kvs &&
	    etcd get --print-value-only --rev "$etcd_rev" /app/key &&
	    nacos 'cs/configs?dataId=app&group=G' &&
	    nacos 'ns/instance/list?serviceName=web' | jq -c '.hosts[] | [.ip, .port, .ephemeral]' &&
	    apollo | jq -c '[.releaseKey, .configurations]'
}

check_service_data() {
	start_gateways
	wait_for 10 read_gateway_data > /dev/null
	is "$(read_gateway_data)" "$gateway_data" \
	    "etcd keys, leases and revisions, Nacos data and Apollo releases are unchanged"
	is "$(control .account "{\"request\":\"whoami\",\"token\":\"$token\"}")" ann \
	    "an API token stays valid"
	is "$(control .ok '{"request":"login","account":"ann","password":"ann-password"}')" true \
	    "so does a password"
	echo inherited > "$config/private/g"
	is "$(reads 5001 "$config/private/f") $(reads 5001 "$config/private/g")" "secret inherited" \
	    "an ACL and a default ACL still grant access"
	nok "... to nobody else" reads 5002 "$config/private/f"
	like "$(gov put "$config/limited/second" <<< 2 2>&1)" '*quota*' "a quota still applies"
}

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
last_rev=$(rev 1)
old_history=$(history 1)
store_service_data
gov backup --history -m "$(host 1)" "$tmp/history.backup" > /dev/null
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
use "$old"
ok "an upgraded host can be downgraded" upgrade 2
ok "... and has the same digest" wait_for 5 same 1 2 3
use "$new"
upgrade 2
is "$(cluster add observer)" 4 "a new host joins the mixed cluster"
ok "old and new hosts have one digest" wait_for 5 same 1 2 3 4
if (($(newest_level "$old") < $(newest_level))); then
	nok "the feature level waits for the old host" level_raised
else
	ok "both releases use the same feature level" level_raised
fi

# ---- upgraded ----

mapfile -t old_gateways < <(cat "$DIR"/3/*.pid)
kill "${old_gateways[@]}"
upgrade 3
for pid in "${old_gateways[@]}"; do wait_for 5 test ! -e "/proc/$pid/exe"; done
cluster zookeeper > /dev/null
ok "the feature level rises after the last upgrade" wait_for 20 level_raised
is "$(history 3)" "$old_history" "H1: the old revisions and their log are unchanged"
check_service_data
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
ok "so does a backup with history" new_host 6 --from "$tmp/history.backup"
is "$(cat "$(host 6)/.gov/rev/$first_rev/config/checked/a.json")" '"first"' \
    "... with its old revisions"
done_testing
