# wan.sh: hosts in regions, with emulated delay and bandwidth between them.  Source it after lib.sh.
#
#   wan_up a b b c          four hosts in three regions, or skips the test
#   wan 150 10              a round trip of 150 ms, and 10 Mbit/s (default: unlimited)
#   cluster_up 3
#
# The hosts' namespaces and addresses are those of net.sh, but wan.py replaces the switch.
# shellcheck shell=bash disable=SC2154
# shellcheck source=tests/net.sh
. "$GOV_SRC/tests/net.sh"

wan() { # RTT_MS [MBIT_S ['HOST BYTES']]: see wan.py
	printf '%s\n' "$1 ${2:-0} $wan_regions" "${@:3}" > "$tmp/wan.new" &&
	    mv "$tmp/wan.new" "$tmp/wan"
}
wan_link() { ip -n "$NET-$1" link set "wan$1" "$2"; } # I up|down

# shellcheck disable=SC2317 # by net_up
net_make() { # N
	local i
	ip netns add "$NET-sw" || return
	ip netns exec "$NET-sw" python3 "$GOV_SRC/tests/wan.py" "$tmp/wan" "$1" \
	    {tap_out}>&- {tap_err}>&- &
	wan_pid=$!
	disown
	poll_for 3 ip -n "$NET-sw" link show "wan$1" > /dev/null || return
	for i in $(seq "$1"); do
		ip netns add "$NET-$i" && ip -n "$NET-sw" link set "wan$i" netns "$NET-$i" &&
		    ip -n "$NET-$i" address add "10.7.7.$i/24" dev "wan$i" &&
		    ip -n "$NET-$i" link set "wan$i" txqueuelen 10000 up &&
		    ip -n "$NET-$i" link set lo up || return
	done
}

# The daemons stop first, and need the network for that.
# shellcheck disable=SC2317 # by the trap
wan_down() {
	local status=$?
	wan 0
	(
		(exit "$status")
		net_down
	)
	status=$?
	kill "$wan_pid" 2> /dev/null # or it has ended with its devices
	exit "$status"
}

wan_up() { # REGION...
	need_mounts
	need python3
	[ -c /dev/net/tun ] || skip_all 'there is no /dev/net/tun'
	make_tmp
	wan_regions=$*
	wan 0
	net_up $#
	trap wan_down EXIT
}

leads() { [ "$(cluster leader)" = "$1" ]; }
try_transfer() { leads "$1" || gov transfer "h$1" --state "$(state "$1")" > /dev/null; }
make_leader() { wait_for 6 try_transfer "$1" && wait_for 6 leads "$1"; }

# hold_lock I: a program on that host holds a lock until the host's session ends.  Its pid is in
# $tmp/heldI.
declare -a lock_holders
hold_lock() {
	rm -f "$tmp/held$1"
	# shellcheck disable=SC2016
	gov lock "$(host "$1")/locks/host$1" -- sh -c 'echo $$ > "$0"; exec sleep 900' \
	    "$tmp/held$1" &> /dev/null {tap_out}>&- {tap_err}>&- &
	lock_holders[$1]=$!
	wait_for 6 test -s "$tmp/held$1"
}
locks_are_held() { # I...
	local i
	for i; do kill -0 "${lock_holders[$i]}" && kill -0 "$(< "$tmp/held$i")" || return; done
}
