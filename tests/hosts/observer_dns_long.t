#!/usr/bin/env bash
# L4: an observer's upstream voter dies while the name server is silent.  The observer finds another
# voter, which it has never dialled, and keeps its session.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
[ "${1:-}" = inside ] || exec unshare --mount "$0" inside # for its own /etc/resolv.conf
need flock ip nsenter python3 ss unshare
. "$GOV_SRC/tests/net.sh"
grep -q '^hosts:.*dns' /etc/nsswitch.conf || skip_all 'this system does not use DNS'
net_up 4

server=10.7.7.100
ip -n "$NET-sw" address add $server/24 dev sw
echo "nameserver $server" > "$tmp/resolv.conf"
mount --bind "$tmp/resolv.conf" /etc/resolv.conf
publish_names() { for i in 1 2 3 4; do echo "10.7.7.$i h$i.test"; done > "$tmp/names"; }
publish_names
nsenter --net="/run/netns/$NET-sw" python3 "$GOV_SRC/tests/hosts/resolver.py" $server "$tmp/names" 0 \
    {tap_out}>&- {tap_err}>&- &
wait_for 10 nsenter --net="/run/netns/$NET-1" getent ahostsv4 h1.test > /dev/null
export CLUSTER_ADDRESSES='h1.test h2.test h3.test h4.test'
CLUSTER_CONF='session_ttl_ms = 20000' cluster_up 3
cluster add observer > /dev/null
flock --no-fork "$(host 4)/locks/held" sleep 900 &
wait_for 5 grep -qs held "$(host 4)/.gov/locks/held"

upstream() {
	nsenter --net="/run/netns/$NET-4" ss -Htn state established |
	    sed -n 's/.* 10\.7\.7\.\([123]\):[0-9]* *$/\1/p' | head -n 1
}
# A new process may happen to dial two voters, so one round could pass by chance.
for round in 1 2 3; do
	cluster restart 4
	wait_for 5 touch "$(host 4)/config/before$round"
	voter=$(upstream)
	rm "$tmp/names"
	cluster kill "$voter"
	ok "round $round: the observer writes again" poll_for 2 touch "$(host 4)/config/after$round"
	publish_names
	cluster start "$voter" && cluster ready 60
done
exits 1 'L4: its lock is still held' flock -n "$(host 1)/locks/held" true
done_testing
