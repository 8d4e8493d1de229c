#!/usr/bin/env bash
# A mirror's tree has the cluster's locks, but neither its start nor its promotion waits for them.
# shellcheck disable=SC2016 # another shell expands the quoted command
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock jq openssl python3
. "$GOV_SRC/tests/archive.sh"
store_up
CLUSTER_CONF='session_ttl_ms = 600000' cluster_up 1
A=$(host 1) M=$(host 2)
ships one 1

# The mirror runs on the same machine, so this pid is that of a living gov there too.
gov lock "$A/locks/job" -- sh -c 'echo $PPID > "$0"; exec sleep 3000' "$tmp/guard" 2> /dev/null &
wait_for 10 test -s "$tmp/guard"
kill -STOP "$(< "$tmp/guard")"
echo first > "$A/config/f"
archived 1
ok 'a mirror starts while a gov lock is held' new_host 2 --follow "$(url one)"
for how in restart kill; do
	cluster $how 2
	[ $how = restart ] || cluster start 2
	echo $how > "$A/config/f"
	ok "A5: it follows after a $how" wait_for 10 grep -q $how "$M/config/f"
	ok 'and is healthy' wait_for 10 gov health --state "$(state 2)" > /dev/null
done
nok 'A5: it grants no lock' gov lock -n "$M/config/f" -- true 2> /dev/null

cluster kill 1
ok 'the mirror is promoted' gov promote -y --unfenced --state "$(state 2)" &> /dev/null
cluster start 2
ok 'and grants that lock' wait_for 10 gov lock -n "$M/locks/job" -- true
omits 'still counts on a lock' 0 'no start has waited' cat "$DIR/2/log"
kill -CONT "$(< "$tmp/guard")"
done_testing
