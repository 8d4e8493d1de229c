#!/usr/bin/env bash
# Networks as they are, for a host that observes: nobody can dial it, who feeds it falls
# silent, connections are reset, answers take their time, it sleeps, it moves.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need ip nft nsenter ss tc
. "$GOV_SRC/tests/net.sh"
net_up 5

on() { # HOST COMMAND...: in its network
	local host=$1
	shift
	nsenter --net="/run/netns/$NET-$host" "$@"
}
filter() { on "$1" nft "add table ip t; add chain ip t in { type filter hook input priority 0; };
	add chain ip t out { type filter hook output priority 0; }; $2"; }
unfilter() { on "$1" nft delete table ip t; }
fed_by() { # the address that host 4 is connected with
	on 4 ss -Htn state established | awk '$4 ~ /^10/ { sub(/:.*/, "", $4); print $4 }' |
	    sort | uniq -c | sort -rn | awk '{ print $2; exit }'
}
told=0
told() { # in time, what is written elsewhere
	told=$((told + 1))
	echo "$told" > "$(host 1)/config/told"
	wait_for 10 grep -qx "$told" "$(host 4)/config/told"
}
writes() { timeout 60 "$GOV" put "$(host 4)/config/own" <<< "$told"; }

patient_up 3
# ---- behind a router that lets nobody in ----
filter 4 'add rule ip t in tcp flags & (syn|ack) == syn counter drop;'
is "$(cluster add observer)" 4 "a host joins that nobody can dial"
ok "it is told of changes" told
ok "and makes some" writes
like "$(on 4 nft list table ip t)" "*packets*drop*" "nobody has come in"

# ---- who feeds it is gone, and no packet says so ----
for how in 'add rule ip t in ip saddr X drop;' 'add rule ip t out ip daddr X drop;' \
    'add rule ip t in ip saddr X tcp flags & rst == 0 reject with tcp reset;'; do
	unfilter 4
	by=$(fed_by)
	filter 4 "${how//X/$by}"
	ok "without $by it finds another one (${how#* t })" told
	ok "and makes changes" writes
done
unfilter 4

# ---- a narrow link ----
on 4 tc qdisc add dev eth0 root tbf rate 200kbit burst 2kb latency 500ms
ok "through a narrow link it is told" told
ok "and makes changes" writes
on 4 tc qdisc del dev eth0 root

# ---- a laptop sleeps, and wakes up elsewhere ----
by=$(fed_by)
kill -STOP "$(cluster pid 4)"
echo late > "$(host 2)/config/late"
ip -n "$NET-4" address del 10.7.7.4/24 dev eth0
ip -n "$NET-4" address add 10.7.7.44/24 dev eth0
ok "who fed it doesn't wait for it" wait_for 60 sh -c '
	[ -z "$(nsenter --net="/run/netns/$0" ss -Htn state established dst 10.7.7.4)" ]' \
    "$NET-${by##*.}"
kill -CONT "$(cluster pid 4)"
ok "it hears what it has missed" wait_for 20 grep -q late "$(host 4)/config/late"
ok "is told" told
ok "and makes changes" wait_for 20 writes
ok "all have the same tree" wait_for 20 same 1 2 3 4
done_testing
