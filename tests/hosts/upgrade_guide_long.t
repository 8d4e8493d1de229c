#!/usr/bin/env bash
# O9, O1, L1: docs/upgrade.md without systemd, on a cluster that the last release set up by its own
# guides: four gateways, the web UI, reloaders, partitions and archives.  One host is downgraded on
# the way.  Programs write and compete for locks throughout.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
. "$GOV_SRC/tests/archive.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl etcdctl flock jq openssl python3
need_release
make_tmp
umask 022
chmod 755 "$tmp"
DIR=$tmp/c old=$release new=$GOV_BUILD

# ---- each host has its own installation ----

install_on() { # PROGRAMS HOST
	install -D -t "$tmp/usr$2/bin" "$1"/gov{,fsd,fs-archive,fs-check,fs-doors,fs-web}
}
# A command runs the program of the host that its arguments name, or else that of host 1.
mkdir "$tmp/bin"
cat > "$tmp/bin/gov" <<END
#!/bin/sh
case "\$* \${GOV_STATE:-}" in
*$DIR/*) i="\$* \${GOV_STATE:-}" && i=\${i#*$DIR/} ;;
*) i=1 ;;
esac
exec "$tmp/usr\${i%%/*}/bin/\${0##*/}" "\$@"
END
chmod +x "$tmp/bin/gov"
for name in govfsd govfs-archive govfs-doors; do ln "$tmp/bin/gov" "$tmp/bin/$name"; done
GOV=$tmp/bin/gov GOVFSD=$tmp/bin/govfsd PATH=$tmp/bin:$PATH

quiet() { "$@" > /dev/null; }
spawn() { "$@" >> "$tmp/jobs.log" 2>&1 {tap_out}>&- {tap_err}>&- & }
team() { mount_of "$1" team; }

# The programs that systemd would run beside the daemons, and the signals of their restarts.
declare -A unit_pids
start_units() { # HOST
	spawn gov reload --name app --render "cat $(host "$1")/config/app/conf" \
	    --output "$tmp/rendered.$1" "$(host "$1")/config/app" -- true
	unit_pids[reloader.$1]=$!
	[ "$1" != 4 ] || return 0
	spawn govfs-doors -c "$DIR/$1/govfs.conf" --state "$(state "$1")"
	unit_pids[root.$1]=$!
	[ "$1" = 1 ] || return 0
	spawn govfs-doors -c "$DIR/$1/clusters/team.conf"
	unit_pids[team.$1]=$!
}
restart_units() { # HOST
	local name signal agent
	for name in "${!unit_pids[@]}"; do
		case $name in
		reloader."$1") signal=USR2 ;;
		*."$1") signal=TERM ;;
		*) continue ;;
		esac
		kill -"$signal" "${unit_pids[$name]}" || return
		wait "${unit_pids[$name]}" 2> /dev/null
	done
	start_units "$1"
	agent=$(< "$DIR/$1/agent.pid")
	kill "$agent" && wait_for 10 is_dead "$agent" && cluster partitions
}
runs_installed() { [ "/proc/$2/exe" -ef "$tmp/usr$1/bin/govfsd" ]; } # HOST PID
switch_to() { # PROGRAMS HOST
	local file
	install_on "$@" && cluster restart "$2" || return
	for file in "$DIR/$2"/state.d/*.pid; do
		[ -e "$file" ] || continue
		kill -HUP "$(< "$file")" && wait_for 10 runs_installed "$2" "$(< "$file")" || return
	done
	restart_units "$2"
}
check_upgrade() { # HOST [OPTION]
	mkdir -p "$tmp/root$1/etc" && ln -sfn "$DIR/$1" "$tmp/root$1/etc/govfs"
	DPKG_ROOT=$tmp/root$1 GOV_STATE=$(state "$1") \
	    "$GOV_SRC/examples/check-upgrade" "${@:2}" 2>&1
}

# ---- clients, all of host 1's gateways ----

declare -A port
zookeeper() {
	python3 -c "import zk; c = zk.Client('127.0.0.1:${port[zookeeper1]}'); $1; c.close()"
}
export ETCDCTL_API=3
etcd_options=(--cacert "$tmp/crt" --cert "$tmp/crt" --key "$tmp/key" --command-timeout 30s)
etcd() { etcdctl "${etcd_options[@]}" --endpoints "https://127.0.0.1:${port[etcd1]}" "$@"; }
team_etcd() { etcdctl --command-timeout 30s --endpoints "127.0.0.1:${port[team]}" "$@"; }
fetch() { curl -qfs -m 30 "http://127.0.0.1:${port[$1]}/$2" "${@:3}"; } # PORT-NAME PATH OPTION...
nacos() { fetch nacos1 "nacos/v1/$1" -d "accessToken=$nacos_token" "${@:2}"; }
web() { fetch web "api/v1/$1" -H "Authorization: Bearer $login" "${@:2}"; }

protocols=(zookeeper etcd team_etcd nacos apollo web)
put_zookeeper() { zookeeper "c.create('/key$1', b'$1')"; }
get_zookeeper() { zookeeper "print(c.get('/key$1')[0].decode())"; }
put_etcd() { etcd put "/app/key$1" "$1"; }
get_etcd() { etcd get --print-value-only "/app/key$1"; }
put_team_etcd() { team_etcd put "/key$1" "$1"; }
get_team_etcd() { team_etcd get --print-value-only "/key$1"; }
# The account reads configurations by their public modes, and registers instances by a grant.
put_nacos() {
	gov put "$(host 2)/nacos/config/public/DEFAULT_GROUP/key$1" <<< "$1" &&
	    sync_host "$(host 1)" && [ "$(get_nacos "$1")" = "$1" ] &&
	    nacos ns/instance -d "serviceName=shop&ip=192.0.2.1&port=$1"
}
get_nacos() { nacos cs/configs -G -d "dataId=key$1"; }
put_apollo() {
	gov put -p "$(host 3)/apollo/app$1/default/application.properties" <<< "n=$1" &&
	    sync_host "$(host 1)" && [ "$(get_apollo "$1")" = "$1" ]
}
get_apollo() { fetch apollo1 "configfiles/app$1/default/application" | cut -d= -f2; }
put_web() { web "files/config/web$1" -X PUT --data-binary "$1"$'\n'; }
get_web() { web "files/config/web$1"; }

# One session, which moves to the next gateway as a client library's does.
keep_session() {
	exec python3 - "127.0.0.1:${port[zookeeper1]}" "127.0.0.1:${port[zookeeper2]}" <<-'PY'
	import itertools, sys, time, zk
	client = zk.Client(sys.argv[1])
	client.create('/ephemeral', mode=zk.EPHEMERAL)
	for address in itertools.cycle(sys.argv[1:]):
	    time.sleep(0.2)
	    try:
	        client = zk.Client(address, of=client, patience=10)
	        while True:
	            client.ping()
	            time.sleep(1)
	    except (OSError, EOFError):
	        pass
	PY
}

# ---- the last release, by its guides ----

for i in 1 2 3 4; do install_on "$old" $i; done
store_up
store_has versioned
patient_up 3
quiet cluster add observer
top=$(host 1)
for i in 1 2 3 4; do
	sed -i "/^state\b/d; s|^\[host\]|&\nstate = $(state $i)\nmountpoint = $(host $i)|" \
	    "$DIR/$i/govfs.conf"
done
label 1 db
label 2 db edge
label 3 db
ships prod 1 2 3
cluster partitions
for name in team:db edge:edge; do
	quiet partition create ${name%:*} --hosts ${name#*:} --timeout 5m ||
	    bail_out "the partition ${name%:*} is not created"
done
wait_for 20 runs_on team 1 2 3
for i in 1 2 3; do
	printf '[archive]\nurl = %s\n' "$(url team)" >> "$DIR/$i/clusters/team.conf"
	kill -HUP "$(< "$DIR/$i/state.d/team.pid")"
done

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$tmp/key" -out "$tmp/crt" 2> /dev/null
for i in 1 2 3; do
	for name in zookeeper etcd nacos apollo; do port[$name$i]=$(free_port); done
	# Nacos also takes the port that is 1000 higher.
	mkdir "${CLUSTER_PORTS:-$tmp}/port.$((${port[nacos$i]} + 1000))"
	cat >> "$DIR/$i/govfs.conf" <<-END
		[doors]
		zookeeper = ${port[zookeeper$i]}
		zookeeper_auth = none
		etcd = ${port[etcd$i]}
		etcd_auth = certificate
		tls_certificate = $tmp/crt
		tls_key = $tmp/key
		tls_ca = $tmp/crt
		nacos = ${port[nacos$i]}
		nacos_auth = password
		apollo = ${port[apollo$i]}
		apollo_auth = local
	END
done
port[team]=$(free_port)
printf '[doors]\netcd = %s\netcd_auth = none\n' "${port[team]}" >> "$DIR/1/clusters/team.conf"
link=$(cluster web 1) || bail_out 'there is no web UI'
cluster ready 60 # a login without a quorum lasts only until the daemon is replaced
port[web]=$(sed -n 's/^web = //p' "$DIR/1/govfs.conf")
login=$(fetch web api/v1/login -d "{\"code\":\"${link##*=}\"}" | jq -r .token)

install -d -m 700 "$top/zk"
mkdir -p "$top"/{config/{app,shop},nacos/{naming,config/public/DEFAULT_GROUP}}
quiet gov account add shop --uid 4001 --mount "$top" <<< correct-horse
quiet gov access grant --public 4001 write "$top/nacos/naming"
echo 0 | tee "$top/config/app/conf" > "$top/config/shop/counter"
wait_for 10 gov put "$(team 1)/config/counter" <<< 0
for i in 1 2 3 4; do sync_host "$(host $i)" && start_units $i; done
nacos_token=$(wait_for 10 fetch nacos1 nacos/v1/auth/login \
    -d 'username=shop&password=correct-horse' | jq -r .accessToken)
wait_for 10 quiet put_etcd 0
lease=$(etcd lease grant 3600 | cut -d' ' -f2)
quiet etcd put --lease "$lease" /leased yes
etcdctl "${etcd_options[@]}" --endpoints "https://127.0.0.1:${port[etcd1]}" watch --prefix /app/ \
    --rev "$(rev 1)" > "$tmp/watched" 2>> "$tmp/jobs.log" {tap_out}>&- {tap_err}>&- &
spawn keep_session
wait_for 10 test -e "$top/zk/ephemeral"
spawn flock -F "$top/locks/throughout" sh -c ': > "$0"; exec sleep infinity' "$tmp/holds"
wait_for 10 test -e "$tmp/holds"

touch "$tmp"/{write,overlaps,acked.2,counted.{shop.{1,2,4},team.{1,3}}}
writers_begin 2
others=()
work() { "$@" & others+=($!); }
work write_on 1
work count "$(host 1)/config/shop" shop.1 gov lock "$(host 1)/locks/counter" --
for i in 2 4; do work count "$(host $i)/config/shop" shop.$i flock "$(host $i)/locks/counter"; done
for i in 1 3; do work count "$(team $i)/config" team.$i flock "$(team $i)/locks/counter"; done
for name in "${protocols[@]}"; do
	touch "$tmp/client.$name"
	work run_client "$name"
done
# shellcheck disable=SC2086
quiet renice -n 12 $writers "${others[@]}" # or they starve this script on a busy machine

is_healthy() {
	gov health "$(host "$1")" &> "$tmp/health" && ! grep -q replaced "$tmp/health"
}
reloaders_load() {
	gov put "$top/config/app/conf" <<< "$1" &&
	    quiet gov sync --loaded "$top/config/app" --timeout 3m && wait_for 10 all_rendered "$1"
}
all_rendered() { [ "$(sort -u "$tmp"/rendered.[1-4])" = "$1" ]; }
team_archived() { [ "$(gov status --json "$(team 1)" | jq .archive.rev)" -ge "$1" ]; }
archives_advance() {
	wait_for 20 archive_has 1 "$(rev 1)" && wait_for 20 team_archived "$(gov sync "$(team 1)")"
}
check_host() { # HOST STATE
	ok "host $1 $2: O9: all writers, lock holders and clients continue" all_advance
	ok "host $1 $2: all reloaders load a change" reloaders_load "$1 $2"
	ok "host $1 $2: both archives advance" archives_advance
	ok "host $1 $2: gov health has no alarm, and names no replaced program" \
	    wait_for 10 is_healthy "$1"
	[ "$tap_failed" = 0 ] || bail_out "$(cat "$tmp/health"; tail -n 40 "$tmp/jobs.log")"
}
back_up() { # NAME MOUNT
	echo before > "$2/config/marker"
	gov sync "$2" > "$tmp/$1.rev" && quiet gov backup --mount "$2" "$tmp/$1.tar.zst"
}
ok 'the last release backs up the root' back_up root "$top" 2> /dev/null
ok 'also with history' quiet gov backup --history --mount "$top" "$tmp/history.backup" 2> /dev/null
ok 'and a partition' back_up team "$(team 1)"
ok 'and the other one' back_up edge "$(mount_of 2 edge)"
check_host 1 'on the last release'
echo after | tee "$top/config/marker" > "$(team 1)/config/marker"

# ---- upgrade.md ----

like "$(check_upgrade 4 --steps)" '*this observer*' 'check-upgrade says that the observer goes first'

upgrade() { # HOST
	ok "host $1 is ready" check_upgrade "$1"
	ok "host $1 is upgraded" switch_to "$new" "$1"
	check_host "$1" upgraded
}
level_is() { [ "$(gov status --json "$2" | jq .feature_level)" = "$(newest_level "$1")" ]; }
leads() { # HOST: in the root and in the partition, so that its archiver uploads
	wait_for 10 quiet gov transfer "h$1" --mount "$(host "$1")" &&
	    wait_for 10 quiet gov transfer "h$1" --mount "$(team "$1")"
}
upgrade 4
upgrade 1
ok 'the upgraded host becomes the leader' leads 1
upgrade 2
ok 'the old voter keeps the feature level of the root' level_is "$old" "$top"
ok 'and of its partition' level_is "$old" "$(team 1)"
ok 'a partition without an old voter raises its own' \
    wait_for 10 level_is "$new" "$(mount_of 2 edge)"

ok 'host 1 is downgraded' switch_to "$old" 1
ok 'and becomes the leader' leads 1
check_host 1 downgraded
ok 'the last release verifies the archive of both' quiet archive_on 1 verify

upgrade 3
upgrade 1
ok 'the feature level rises in the root' wait_for 10 level_is "$new" "$top"
ok 'and in the partition' wait_for 10 level_is "$new" "$(team 1)"
is "$(sort -u "$top"/nodes/*/version | wc -l)" 1 'all hosts show one version'

# ---- nothing is lost ----

rm "$tmp/write"
writers_end
wait "${others[@]}"
diag "$(cat "$tmp"/counted.* | wc -l) increments, $(($(acked) + $(< "$tmp/written"))) other" \
    "writes, and $(cat "$tmp"/client.* | wc -l) through gateways"
check_counter shop "$DIR"/[1-4]/gov/config/shop
check_counter team "$DIR"/[1-3]/gov.d/team/config
is "$(cat "$tmp/refused"; matching -F '?' "$tmp"/acked.*)" '' 'O9: no write failed'
has_writes() {
	local n
	n=$(< "$tmp/written")
	has_acked 2 "$1" && cmp <(seq "$n") <(seq -f "$(host "$1")/config/w.%.0f" "$n" | xargs cat)
}
for i in 1 2 3 4; do ok "O1: host $i has each acknowledged write" has_writes $i; done
check_clients "${protocols[@]}"
exits 1 'L1: a lock from before the upgrade is still held' \
    flock -n "$(host 3)/locks/throughout" true
ok 'a ZooKeeper session keeps its ephemeral znode' test -e "$top/zk/ephemeral"
is "$(etcd get --print-value-only /leased)" yes 'an etcd lease keeps its key'
wait_for 10 grep -qx "$(tail -n 1 "$tmp/client.etcd")" "$tmp/watched"
is "$(matching -xFf "$tmp/client.etcd" "$tmp/watched")" "$(< "$tmp/client.etcd")" \
    'an etcd watch has seen each acknowledged value once, in order'
ok 'O2: all hosts have the same tree' wait_for 10 same 1 2 3 4

# ---- the backups and archives restore ----

archives_advance
rm "$DIR/partitions" # the restored clusters get no agents
marker_is() { [ "$(gov cat --strict "$2/config/marker")" = "$1" ]; }
check_restore() { # PROGRAMS HOST MARKER DESCRIPTION SOURCE...
	install_on "$1" "$2"
	ok "$4 starts a cluster" new_host "$2" --from "${@:5}"
	ok 'which has the data of that time' wait_for 10 marker_is "$3" "$(host "$2")"
}
check_restore "$new" 5 before "the last release's backup" "$tmp/root.tar.zst"
check_restore "$new" 6 before 'its backup with history' "$tmp/history.backup"
check_restore "$new" 7 before 'its revision in the archive' "$(url prod)" \
    --to "$(< "$tmp/root.rev")"
check_restore "$new" 8 after 'the end of the archive' "$(url prod)"
ok 'and each acknowledged write' has_writes 8
for name in zk etcd nacos/config apollo; do
	ok "and the files in $name" diff -r -x ephemeral "$top/$name" "$(host 8)/$name"
done
check_restore "$old" 9 before 'on the last release, the backup still' "$tmp/root.tar.zst"
check_partition() { # NAME MARKER DESCRIPTION SOURCE...
	ok "$3 starts a partition" \
	    quiet partition create "$1" --hosts host=h1 --timeout 5m --from "${@:4}"
	ok 'which has the data of that time' wait_for 10 marker_is "$2" "$top/$1"
}
check_partition one before "the partition's backup" "$tmp/team.tar.zst"
check_partition two before 'its old revision' "$(url team)" --to "$(< "$tmp/team.rev")"
check_partition three after 'the end of its archive' "$(url team)"
ok 'and each increment' cmp "$top"/{team,three}/config/counter
nok 'no daemon of a partition ends by an assertion' \
    grep 'Assertion .* failed' "$DIR"/?/state.d/*.log
done_testing
