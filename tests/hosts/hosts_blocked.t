#!/usr/bin/env bash
# A firewall in front of one host: the logs on both sides name the port.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need ip nft unshare
if [ "${1:-}" != inside ]; then
	unshare -n true 2> /dev/null || skip_all "no network namespaces"
	tap_done=1
	trap - EXIT
	exec unshare -n "$BASH" "$0" inside
fi
ip link set lo up
nft add table inet test 2> /dev/null || skip_all "the kernel has no nftables"

logged() { grep -q "$2" "$DIR/$1/log"; }

cluster_up 3
port=$(sed -n 's/^h3 = .*:\([0-9]*\)$/\1/p' "$(cluster conf 1)")
nft -f - <<-EOF
	table inet test {
		chain in {
			type filter hook input priority 0;
			tcp dport $port drop;
		}
	}
EOF
for i in 1 2; do
	ok "host $i names whom it can't reach, and where" wait_for 30 logged $i \
	    "h3 has been unreachable at 127.0.0.1 port $port .* port blocked?"
	ok "... and that one says that it isn't reached" wait_for 30 logged 3 \
	    "h$i is reachable, but has not connected to this host .* port $port blocked"
done
nft delete table inet test
ok "without the firewall it is reached" wait_for 20 logged 1 "h3 is reachable again"
ok "... and says so" wait_for 20 logged 3 "h1 can connect to this host again"
ok "all take changes" cluster ready 60
done_testing
