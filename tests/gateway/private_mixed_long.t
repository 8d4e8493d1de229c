#!/usr/bin/env bash
# Beside the last release, a gateway that requires a password creates no public directory.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl python3
need_release
GOVFSD=$release/govfsd patient_up 2
wait_for 30 uses_newest_level 1 "$release"
cluster kill 1
cluster start 1
cluster ready 60 || bail_out 'the mixed cluster accepts no writes'
top=$(host 1) nacos=$(free_port) zookeeper=$(free_port)
export no_proxy='*'
echo anna:pw > "$tmp/passwords"
printf '%s\n' '[doors]' "nacos = $nacos" "zookeeper = $zookeeper" \
    {nacos,zookeeper}'_auth = password' "sasl_passwords = $tmp/passwords" > "$tmp/conf"
"$GOV_BUILD/govfs-doors" -c "$tmp/conf" --state "$(state 1)" &> "$tmp/log" &
gateways=$!

serves() {
	case $1 in
	nacos) curl -sf -o /dev/null "http://127.0.0.1:$nacos/nacos/v1/console/health/readiness" ;;
	zk) python3 -c "import zk; zk.Client('127.0.0.1:$zookeeper')" 2> /dev/null ;;
	esac
}
names_remedy() { ! serves "$1" && grep -q "mkdir -m 700 /gov/$1" "$tmp/log"; }
for name in nacos zk; do
	ok "$name: the log names the remedy" wait_for 20 names_remedy $name
	sync_host "$top"
	nok "S1: $name: there is no directory" test -e "$top/$name"
	mkdir -m 700 "$top/$name"
	ok "$name: the gateway serves after it" wait_for 20 serves $name
	sync_host "$(host 2)"
	is "$(stat -c %a "$(host 2)/$name")" 700 "$name: the last release sees a private directory"
done
ok 'the hosts agree' wait_for 10 same 1 2
kill $gateways && wait $gateways
done_testing
