#!/usr/bin/env bash
# Who may use whose lease: every combination, on the gateway and on a real etcd.
# etcd checks renewals since 3.5.28, so the server comes from Debian 14.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need apt-get curl etcdctl python3
server=$debians/etcd-forky

download_etcd() {
	local options=(-o Dir::Etc::sourcelist="$PWD/list" -o Dir::Etc::sourceparts=-
	    -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD")
	mkdir -p lists/partial && echo "deb $("$GOV_SRC/tests/debian-mirror") forky main" > list &&
	    apt-get "${options[@]}" update && apt-get "${options[@]}" download etcd-server &&
	    dpkg-deb -x etcd-server_*.deb . && rm -rf lists ./*.bin ./*.deb
}
if [ -z "${IN_NAMESPACE:-}" ]; then
	mkdir -p "$server" && cd "$server" || exit
	cached "$server" etcd-server download_etcd
	cd "$OLDPWD" || exit
	IN_NAMESPACE=1 exec unshare --net sh -c 'ip link set lo up && exec "$0"' "$0"
fi

patient_up 1
export GOV_STATE=$DIR/1/state
real=127.0.0.1:$(free_port) peer=http://127.0.0.1:$(free_port)
"$server/usr/bin/etcd" --data-dir "$tmp/etcd" --unsafe-no-fsync --bcrypt-cost 4 \
    --listen-client-urls "http://$real" --advertise-client-urls "http://$real" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
    --initial-cluster "default=$peer" > "$tmp/etcd.log" 2>&1 {tap_out}>&- {tap_err}>&- &
wait_for 10 curl -sf -o /dev/null "http://$real/health"
diag "$("$server/usr/bin/etcd" --version | sed 1q)"

on_etcd() { etcdctl --endpoints "$real" "$@" > /dev/null || bail_out "etcd refuses $*"; }
for account in root:0 db:4001 peer:4002 reader:4003 other:4004; do
	name=${account%:*}
	wait_for 10 sh -c "echo password | '$GOV' account add $name --uid ${account#*:}" > /dev/null
	on_etcd user add "$name:password"
	on_etcd role add "$name"
	on_etcd user grant-role "$name" "$name"
done
for name in db:/db/ peer:/db/ reader:/other/ other:/other/; do
	gov account grant "${name%:*}" "${name#*:}"
	on_etcd role grant-permission --prefix "${name%:*}" readwrite "${name#*:}"
done
gov account grant --read-only reader /db/
on_etcd role grant-permission --prefix reader read /db/
on_etcd auth enable
printf '[doors]\netcd_auth = password\n' >> "$DIR/1/govfs.conf"
etcd_up
run_actors servers/etcd_leases.py "$real" "${endpoint[1]}"
done_testing
