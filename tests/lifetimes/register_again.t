#!/usr/bin/env bash
# A running service is listed again after a crash of govfsd, with either way to register.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need curl getfattr python3
cluster_up 1
M=$(host 1) port=$(free_port)
mkdir "$tmp/www" && touch "$tmp/www/health"
TREE=$M "$GOV_SRC/examples/register-by-descriptor" api a 10.0.0.2:80 \
    python3 -m http.server -b 127.0.0.1 -d "$tmp/www" "$port" > /dev/null 2>&1 &
service=$!

placeholders=([/etc/]=$tmp/ [/gov/status]=$M/status [localhost:8080]=127.0.0.1:$port)
run_on() { bash -ec "systemctl() { :; }; $2"; }
follow services.md 'Register with a heartbeat' 2
# As systemd does, split the variable into words and obey its quotes.
# shellcheck disable=SC1091
. "$tmp/govfs/probe/web.conf"
start=$(sed -n 's|^ExecStart=@bindir@/||p' "$GOV_SRC/examples/systemd/govfs-probe@.service.in")
sh -c "exec ${start/\$ARGS/"$ARGS"}" 2> /dev/null &
probe=$!

are_listed() { [ "$(cat "$M"/status/{api/a,web/a:8080} | xargs)" = "$1" ]; } 2> /dev/null
both='10.0.0.2:80 10.0.0.1:8080 weight=5'
ok "both instances register" wait_for 5 are_listed "$both"
is_new() { [ "$(stat -c %i "$M/status/api/a" || echo "$1")" != "$1" ]; } 2> /dev/null
for crash in first second; do
	inode=$(stat -c %i "$M/status/api/a")
	rm "$M/status/web/a:8080"
	cluster kill 1 && cluster start 1 && cluster ready 60
	wait_for 10 is_new "$inode"
	ok "and are listed after the $crash crash" wait_for 10 are_listed "$both"
done
ok "the service has kept running" kill $service
ok "its new entry ends with it" wait_for 5 test ! -e "$M/status/api/a"
kill $probe
done_testing
