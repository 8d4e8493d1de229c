#!/usr/bin/env bash
# T2, T7: expiry stops while the voters' disks stall, and goes on under a flapping leader.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need etcdctl inotifywait jq python3
cluster_up 3
etcd_up
gateway_up
A=$(host 1)
TTL_S=4 # less than write_timeout_ms, for which a leader with a working disk stays healthy

hold_disks() { for i in "${@:2}"; do fault "$i" wal_sync_hold "$1"; done; } # 0|1 HOST...
# An idle disk does not stall.
start_write() { gov put "$(host "$leader")/config/tick" <<< "$EPOCHREALTIME" &> /dev/null & }
has_health() { [[ $(head -n 1 "$(host "$leader")/.gov/health") =~ ^($1)$ ]]; } # REGEX
has_reached() { [ $SECONDS -ge "$1" ]; }

mkdir "$A/status/web" && gov ttl "$A/status/web" ${TTL_S}s > /dev/null
for i in 1 2 3; do
	web=$(host $i)/status/web
	sync_host "$(host $i)"
	while :; do echo up > "$web/same$i"; sleep 1; done 2> /dev/null &
	services+=($!)
	while :; do echo $SECONDS > "$web/changing$i"; sleep 1; done 2> /dev/null &
	services+=($!)
	while :; do touch "$web/touched$i"; sleep 1; done 2> /dev/null &
	services+=($!)
	wait_for 10 ls "$A"/status/web/{same,changing,touched}$i > /dev/null
done
inotifywait -m -e delete --format %f "$A/status/web" >> "$tmp/expired" 2> "$tmp/watch" &
wait_for 10 grep -q established "$tmp/watch"

# stall DESCRIPTION HOST...: writes are refused for longer than the TTL
stall() {
	: > "$tmp/expired"
	hold_disks 1 "${@:2}"
	wait_for 10 has_health "readonly|lost" # its session can end first
	wait_for 10 has_reached $((SECONDS + TTL_S + 2))
	hold_disks 0 "${@:2}"
	cluster ready 60
	wait_for 10 gov put "$A/status/web/dead" <<< up
	wait_for 10 grep -qx dead "$tmp/expired"
	is "$(< "$tmp/expired")" dead "T7: no living service expires after $1"
}
leader=$(cluster leader)
stall 'all disks have stalled' 1 2 3
leader=$(cluster leader)
stall "the followers' disks have stalled" $((leader % 3 + 1)) $(((leader + 1) % 3 + 1))
kill "${services[@]}"

register_and_die() {
	client "Client(gateway, ${TTL_S}000).create('/dead', b'', EPHEMERAL)" &&
	    put --lease "$(grant $TTL_S)" /dead up && gov put "$A/status/web/dead" <<< up
}
survivors() {
	[ ! -e "$A/status/web/dead" ] || echo file
	is_missing /dead || echo lease
	client "assert not c.exists('/dead')" || echo session
} 2> /dev/null
# The leader is healthy only for a moment between two stalls.
flap_disks() {
	leader=$(cluster leader)
	hold_disks 1 1 2 3
	start_write
	wait_for 10 eval '! has_health ok'
	hold_disks 0 1 2 3
	wait_for 10 has_health ok
}
# Each leader starts the TTLs again (T2), so a term has to outlast them.
flap_leadership() {
	wait_for 10 gov transfer --mount "$A" "h$(($(cluster leader) % 3 + 1))" > /dev/null
	for _ in 1 2 3 4; do flap_disks; done
}
for flap in flap_disks flap_leadership; do
	ok 'a service, an etcd client and a ZooKeeper client register' register_and_die
	rm -f "$tmp/enough"
	until [ -e "$tmp/enough" ]; do $flap; done &
	flapper=$!
	ok "T2: all three expire during $flap" wait_for 15 eval '! survivors | grep -q .'
	touch "$tmp/enough" && wait $flapper
	cluster ready 60
done
done_testing
