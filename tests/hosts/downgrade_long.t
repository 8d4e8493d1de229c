#!/usr/bin/env bash
# O9, O1, L1: an upgrade from the last release by reloads, a downgrade while one voter is still old,
# and a refused one after the feature level has risen.  Meanwhile all hosts write and compete for
# one lock, and each gateway has a client.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl etcdctl flock python3 setpriv
/usr/bin/python3 -c 'import jinja2, yaml' || skip_all 'needs python3-jinja2 and python3-yaml'
need_release
make_tmp
umask 022

# A reload starts the program that has the daemon's path by then.
install_daemon() { cp "$1/govfsd" "$tmp/govfsd.new" && mv "$tmp/govfsd.new" "$tmp/govfsd"; }
install_gov() { ln -s "$1/gov" "$tmp/bin$2/new" && mv "$tmp/bin$2"/{new,gov}; } # PROGRAMS HOST
runs() { cmp "$1/govfsd" "/proc/$(cluster pid "$2")/exe"; } # PROGRAMS HOST
reload_to() { # PROGRAMS HOST
	install_daemon "$1" && cluster restart "$2" && install_gov "$1" "$2" && runs "$@"
}

# The clients use the gateways of host 2.
declare -A gateway
start_gateways() { # PROGRAMS
	for protocol in zookeeper etcd nacos apollo; do
		gateway[$protocol]=$(GOVFS_DOORS=$1/govfs-doors cluster $protocol | sed -n 2p)
	done
}
stop_gateways() {
	for file in "$DIR"/2/{doors,etcd,nacos,apollo}.pid; do
		kill "$(< "$file")" && wait_for 10 has_ended "$(< "$file")"
	done
}
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }
zookeeper() { python3 -c "import zk; c = zk.Client('${gateway[zookeeper]}'); $1; c.close()"; }
etcd() { ETCDCTL_API=3 etcdctl --endpoints "${gateway[etcd]}" "$@"; }
nacos() { curl -qfs -m 30 "http://${gateway[nacos]}/nacos/v1/cs/configs$1" "${@:2}"; }
put_zookeeper() { zookeeper "c.create('/key$1', b'$1')"; }
get_zookeeper() { zookeeper "print(c.get('/key$1')[0].decode())"; }
put_etcd() { etcd put "/key$1" "$1"; }
get_etcd() { etcd get --print-value-only "/key$1"; }
put_nacos() { nacos '' -d "dataId=key$1&group=G&content=$1"; }
get_nacos() { nacos "?dataId=key$1&group=G" && echo; }
# Apollo's clients can only read, so the value goes through another host's mount.
put_apollo() {
	gov put -p "$(host 3)/apollo/app$1/default/application.properties" <<< "n=$1" &&
	    sync_host "$(host 2)" && [ "$(get_apollo "$1")" = "$1" ]
}
get_apollo() {
	curl -qfs -m 30 "http://${gateway[apollo]}/configfiles/app$1/default/application" | cut -d= -f2
}
shop() { echo "$(host "$1")/config/shop"; }

reload_hosts() { # PROGRAMS DESCRIPTION HOST...
	local i
	for i in "${@:3}"; do
		ok "host $i is $2" reload_to "$1" "$i"
		ok 'O9: all writers, lock holders and clients continue' all_advance
		[ "$i" = 2 ] || continue
		stop_gateways && start_gateways "$1"
		ok "and again after its gateways are $2" all_advance
	done
}

upgrade_at_once() {
	local i reloads=()
	install_daemon "$GOV_BUILD"
	for i in 1 2 3; do
		cluster restart $i &
		reloads[i]=$!
	done
	for i in 1 2 3; do
		wait "${reloads[i]}" && install_gov "$GOV_BUILD" $i
		ok "host $i is upgraded together with the others" runs "$GOV_BUILD" $i
	done
	ok 'O9: all writers, lock holders and clients continue' all_advance
	stop_gateways && start_gateways "$GOV_BUILD"
	ok 'and again after the gateways are upgraded' all_advance
}

# may UID HOST: r if the user can read the counter, and w if the user can create a file beside it
may() {
	setpriv --reuid "$1" --regid "$1" --clear-groups sh -c '
		cat "$0/counter" > /dev/null && printf r || printf -
		echo new | tee "$0/by$1.$$" > /dev/null && echo w || echo -' \
	    "$(shop "$2")" "$1" 2> /dev/null
}
# check_access WANT DESCRIPTION: for the users 7001 to 7003, on each host
check_access() {
	local i
	for i in 1 2 3; do
		sync_host "$(host $i)"
		is "$(may 7001 $i) $(may 7002 $i) $(may 7003 $i)" "$1" "host $i: $2"
	done
}
renders_counter() {
	local before value
	before=$(sort -n "$tmp"/counted.* | tail -n 1)
	sync_host "$(host "$1")"
	value=$(gov render "$(shop "$1")/counter.j2") && [ "${value#count=}" -ge "$before" ]
}

install_daemon "$release"
GOVFSD=$tmp/govfsd
GOV=$release/gov patient_up 3
install -d -m 700 "$(shop 1)"
echo 0 > "$(shop 1)/counter"
echo 'count={{ read("counter") | trim }}' > "$(shop 1)/counter.j2"
check_access '-- -- --' 'the directory is private on the last release'

# acked.sh's writers reuse their files, so write_on adds files that are written only once.
touch "$tmp"/{write,overlaps} "$tmp"/{acked.,counted.shop.{gov,flock}}{1,2,3}
write_on 2 &
others=($!)
for i in 1 2 3; do
	mkdir "$tmp/bin$i"
	install_gov "$release" $i
	GOV=$tmp/bin$i/gov writers_begin $i
	count "$(shop $i)" shop.gov$i "$tmp/bin$i/gov" lock "$(host $i)/locks/counter" -- &
	others+=($!)
	count "$(shop $i)" shop.flock$i flock "$(host $i)/locks/counter" &
	others+=($!)
done
start_gateways "$release"
for protocol in "${!gateway[@]}"; do
	touch "$tmp/client.$protocol"
	run_client "$protocol" &
	others+=($!)
done
ok 'all hosts write and get the lock on the last release' all_advance

reload_hosts "$GOV_BUILD" upgraded 1 2
nok 'the old voter keeps the feature level' uses_newest_level 1
ok 'gov access grants write access' gov access grant 7001 write "$(shop 1)" > /dev/null
ok 'and read access' gov access grant 7002 read "$(shop 2)" > /dev/null
ok 'also to a group' gov access grant @7003 read "$(shop 3)" > /dev/null
check_access 'rw r- r-' 'the grants work'
ok 'gov access revokes the third grant' gov access revoke @7003 "$(shop 1)" > /dev/null
check_access 'rw r- --' 'the revocation works'
for i in 1 2 3; do
	is "$(gov access show "$(shop $i)" | grep -ow '700[1-3]' | sort -u | xargs)" '7001 7002' \
	    "host $i: gov access shows the remaining grants"
	ok "host $i: gov render prints a current value of the counter" renders_counter $i
done

reload_hosts "$release" downgraded 1 2
check_access 'rw r- --' 'the grants and the revocation still work on the last release'
(umask 077 && echo later > "$(shop 1)/later")
is "$(setpriv --reuid 7002 --regid 7002 --clear-groups cat "$(shop 1)/later")" later \
    'a file that the last release creates inherits the grant'

if [ -n "${UPGRADE_AT_ONCE:-}" ]; then
	upgrade_at_once
else
	reload_hosts "$GOV_BUILD" upgraded 1 2 3
fi
ok 'the feature level rises with the last voter' wait_for 10 uses_newest_level 1
install_daemon "$release"
kill -HUP "$(cluster pid 1)"
ok 'a downgrade is then refused, with the level' wait_for 10 \
    grep -q "too old for cluster feature level $(newest_level)" "$DIR/1/log"
ok 'and the remedy' wait_for 10 grep -q 'install .* again before this host restarts' "$DIR/1/log"
ok 'the host keeps running this release' runs "$GOV_BUILD" 1
ok 'O9: and all programs continue' all_advance

rm "$tmp/write"
writers_end
wait "${others[@]}"
total=$(cat "$tmp"/counted.* | wc -l) written=$(< "$tmp/written")
diag "$total increments, and $(($(acked) + written)) other writes"
check_counter shop "$(shop 1)" "$(shop 2)" "$(shop 3)"
is "$(cat "$tmp/refused"; matching -F '?' "$tmp"/acked.*)" '' 'O9: no write failed'
for i in 1 2 3; do
	sync_host "$(host $i)"
	for j in 1 2 3; do
		ok "O1: host $i has the acknowledged writes of host $j" has_acked $j $i
	done
	ok "O1: host $i has each file that was written once" \
	    cmp <(seq "$written") <(seq -f "$(host $i)/config/w.%.0f" "$written" | xargs cat)
done
check_clients "${!gateway[@]}"
ok 'O2: all hosts have the same tree' wait_for 5 same 1 2 3
done_testing
