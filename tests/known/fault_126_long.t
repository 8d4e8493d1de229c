#!/usr/bin/env bash
# T7: the leader fails, and the entries for the only other voter are lost on the way.  A filter for
# large packets stands in for the losses of a saturated link; renewals are small, and still pass.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need nft
wan_up a a a
cluster_up 3
has_resigned() { grep -q 'no leader for' "$DIR/2/log"; }
has_lost_lock() { ! locks_are_held 2 2> /dev/null; }

fail_over() { # FILE
	make_leader 1
	hold_lock 2
	head -c 1000000 /dev/urandom > "$(host 1)/config/$1"
	cluster kill 1
}

fail_over first
wait_for 10 gov put "$(host 2)/config/after" <<< 1 2> /dev/null
ok 'the workaround: on good links, the lock outlasts the failover' locks_are_held 2
kill "${lock_holders[2]}" && wait "${lock_holders[2]}"
cluster start 1 && cluster ready 60

ip netns exec "$NET-3" nft -f - <<< 'table ip loss {
	chain in { type filter hook input priority 0; ip length > 1000 drop; }
}'
fail_over second
known_fault 126 "$(poll_for 6 has_resigned && poll_for 6 has_lost_lock && echo lost || echo held)" \
    lost held 'T7: a failed leader ends no session'
ip netns exec "$NET-3" nft delete table ip loss
done_testing
