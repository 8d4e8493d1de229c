#!/usr/bin/env bash
# A host hears the leader, while its own connection there gets nothing through: a firewall
# has forgotten it, or TCP has backed off in an outage that is over.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need ip nft nsenter ss
. "$GOV_SRC/tests/net.sh"

stall() { # FROM TO: the connection that the first has dialled, not those to come
	local to from
	to=$(sed -n "s/^h$2 = .* //p" "$(cluster conf "$1")")
	read -r _ _ from _ < <(ip netns exec "$NET-$1" ss -Htn state established dst "$to") &&
	    ip netns exec "$NET-$2" nft "add table ip stall;
	    add chain ip stall in { type filter hook input priority 0; };
	    add rule ip stall in ip saddr ${from%:*} tcp sport ${from##*:} drop"
}

net_up 3
CLUSTER_CONF="write_timeout_ms = 2000" cluster_up 3
wait_for 10 gov transfer h1 --state "$(state 1)"
mkdir "$(host 2)/config/before"
ok "what host 2 sends to the leader is lost" stall 2 1
ok "O6: its change is made all the same, by another connection" mkdir "$(host 2)/config/after"
done_testing
