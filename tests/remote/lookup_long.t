#!/usr/bin/env bash
# gov with a URL while the first of two name servers is silent.
# shellcheck disable=SC2016
if [ -z "${GOV_OWN_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
	GOV_OWN_NETWORK=1 exec unshare --net sh -c 'ip link set lo up && exec "$0"' "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
[ -n "${GOV_OWN_NETWORK:-}" ] || skip_all 'network namespaces are not permitted'
need dnsmasq
cluster_up 1
web=$(cluster web 1 | cut -d/ -f3)
cluster ready
cd "$tmp" || exit
gov token --state "$(state 1)" create test > "$tmp/token"
echo content > "$(host 1)/config/f"

python3 -c 'import signal, socket
silent = socket.socket(type=socket.SOCK_DGRAM)
silent.bind(("127.0.0.2", 53))
open("silent", "w")
signal.pause()' &
dnsmasq -k -C /dev/null --no-resolv --no-hosts --bind-interfaces --listen-address 127.0.0.3 \
    --local=/test/ --host-record=govfs.test,127.0.0.1 --pid-file= --log-facility=- 2> dnsmasq.log &
proxy=$(free_port)
python3 "$GOV_SRC/tests/remote/proxy.py" "$proxy" "$web" requests &
wait_for 10 test -e silent
wait_for 10 is_listening 53
wait_for 10 is_listening "$proxy"
printf '%s\n' 'nameserver 127.0.0.'{2,3} 'options timeout:6' > resolv.conf
echo 'hosts: dns' > nsswitch.conf
read_from() {
	: > requests
	GOV_URL=$1 GOV_API_TOKEN_FILE=token unshare --mount sh -ec '
	    mount --bind resolv.conf /etc/resolv.conf; mount --bind nsswitch.conf /etc/nsswitch.conf
	    gov cat --allow-http config/f'
}
named=http://govfs.test:$proxy/ok
is "$(read_from "$named")" content 'the second name server is waited for'
is "$(read_from "http://127.0.0.1:$(free_port),$named")" content 'also for the second URL'
is "$(read_from "$named,http://$web")$(cat requests)" content 'but failover does not wait for it'
done_testing
