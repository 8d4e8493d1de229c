#!/usr/bin/env bash
# examples/cluster returns only when a gateway serves, unless the gateway's host cannot.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl python3
patient_up 1
status() { curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "$1"; }
has_client() { grep -qE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 01 " /proc/net/tcp; }

# The etcd gateway listens before its directory is committed.
port=$(free_port)
printf '[doors]\netcd = %s\n' "$port" >> "$DIR/1/govfs.conf"
fault 1 wal_sync_hold 1
cluster etcd > "$tmp/address" &
ok 'the etcd gateway gets a request' wait_for 3 has_client "$port"
ok 'examples/cluster waits for the answer' test ! -s "$tmp/address"
fault 1 wal_sync_hold 0
ok 'and then returns' wait $!
ok "the gateway's directory exists" test -d "$(host 1)/etcd"

is "$(status "$(cluster apollo)/health")" 200 'the Apollo gateway serves the first request'
is "$(status "$(cluster nacos)/nacos/actuator/health")" 200 'so does the Nacos gateway'
cluster web 1 > /dev/null
cluster kill 1
omits 'cluster:' 0 'a gateway still starts while its host is down' cluster zookeeper
cluster start 1
like "$(cluster web 1)" 'http://*' "the console answers, although the dead one's socket remained"

# If the daemon's console does not answer, gov web serves its own.
socket=$(state 1)/web
mv "$socket" "$socket.live"
python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])' "$socket"
has_console() { ps -eww -o args= | awk -v s="$(state 1)" '$1 ~ /govfs-web$/ && $3 == s' | grep -q .; }
timeout 120 "$GOV_SRC/examples/cluster" "$DIR" web 1 > "$tmp/link" &
wait_for 5 has_console
mv "$socket.live" "$socket"
ok 'examples/cluster does not stay with a console that gov web has started' wait $!
like "$(< "$tmp/link")" 'http://*' 'and prints a link'
done_testing
