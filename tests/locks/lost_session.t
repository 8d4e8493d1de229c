#!/usr/bin/env bash
# Lock requests that are under way, or were given up, when their host loses its session.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
CLUSTER_CONF='session_ttl_ms = 5000
write_timeout_ms = 60000' cluster_up 1
cluster add observer > /dev/null && cluster ready 60
there=$(host 1)/config here=$(host 2)/config
touch "$there"/{cancelled,unlocked,queued,data} && sync_host "$here"

has_waiter() { grep -q ^waits "$(host 1)/.gov/locks/config/$1"; }
has_expired() { grep -qx lost "$(host 1)"/nodes/*/state; }
reconnect() {
	fault 2 net_drop_in 0 && fault 2 net_drop_out 0 &&
	    wait_for 20 mktemp -d -p "$here" > /dev/null && sync_host "$here"
}

# The cancellation names its request by a number, which a save gets in the next session.
count_later_saves() (
	exec 8< "$there/cancelled" && flock 8 && mkdir "$here"/before{1..10} || exit
	flock "$here/cancelled" true 8<&- & waiter=$!
	wait_for 10 has_waiter cancelled
	fault 2 net_drop_out -1
	kill -KILL $waiter
	wait $waiter 2> /dev/null
	wait_for 10 has_expired && reconnect || exit
	for n in {1..40}; do echo saved > "$here/save$n"; done
	sync_host "$there" && cat "$there"/save* | grep -c saved
)
is "$(count_later_saves)" 40 "an expired session's cancellation fails no later save"

# Another program's byte range on the lock file must make no difference.
write_after_unlock() (
	exec 8< "$there/unlocked" 9< "$here/unlocked" && flock 8 || exit
	python3 -c 'import fcntl, sys; fcntl.lockf(open(sys.argv[1]), fcntl.LOCK_SH)' \
	    "$here/unlocked"
	! flock -w 0.2 9 && flock -u 8 && flock 9 || exit
	fault 2 net_drop_in -1 && fault 2 net_drop_out -1
	flock -u 9 2> /dev/null &
	wait_for 10 has_expired && flock 8 && echo successor > "$there/data" && reconnect || exit
	wait
	gov put "$here/data" <<< script > /dev/null && cat "$here/data"
)
is "$(write_after_unlock)" script 'L9: an unlock ends the fence, also after a flock that timed out'

# The lock file comes back as another inode, and its descriptor follows it.
write_after_close() (
	mkdir "$here/open" && setfattr -n gov.lifetime -v open "$here/open" || exit
	exec 9> "$here/open/lock" && flock 9 || exit
	fault 2 net_drop_in -1 && fault 2 net_drop_out -1
	wait_for 10 has_expired && echo another > "$there/data" && reconnect || exit
	wait_for 10 test -e "$there/open/lock" && exec 9>&- || exit
	wait_for 10 test ! -e "$there/open/lock"
	gov put "$here/data" <<< closed > /dev/null && cat "$here/data"
)
is "$(write_after_close)" closed 'L9: so does the close of a lock file that was recreated'

# The host learns that the request is queued only after it has given up that session.
wait_in_lost_session() (
	exec 8< "$there/queued" 9< "$here/queued" && flock 9 && flock -u 9 && flock 8 || exit
	fault 2 net_drop_in -1
	flock -w 60 -E 99 9 8<&- 2> /dev/null & waiter=$!
	wait_for 10 has_waiter queued
	fault 2 net_drop_out -1
	wait_for 10 has_expired && reconnect && flock -u 8 || exit
	wait $waiter
	[ $? = 99 ] && echo waits || echo ends
)
is "$(wait_in_lost_session)" ends 'L2: a request that was queued in a lost session ends'
done_testing
