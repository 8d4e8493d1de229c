#!/usr/bin/env bash
# A voter 600 ms away installs a checkpoint, and an observer at that distance changes its upstream
# host.  Both need new connections, whose handshakes take four round trips.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need jq
wan_up a a b c
CLUSTER_CONF='heartbeat_ms = 600
election_ms = 6000
write_timeout_ms = 60000
session_ttl_ms = 120000' cluster_up 3
cluster add observer > /dev/null || bail_out 'no observer joins'
make_leader 1
put() { gov put "$(host "$1")/config/$2" <<< "$3" > /dev/null; }

cluster kill 3
for n in 1 2 3; do
	head -c 900000 /dev/zero > "$tmp/filler"
	for _ in $(seq 12); do gov put "$(host 1)/config/filler" < "$tmp/filler" > /dev/null; done
	put 1 filler "$n"
	gov checkpoint --state "$(state 1)" > /dev/null
done
put 1 f new
wan 600
cluster start 3
ok 'the voter catches up' wait_for 18 grep -qx new "$(host 3)/config/f"
ok 'by a checkpoint' grep -q 'fetching a checkpoint' "$DIR/3/log"

hold_lock 4
cluster kill 2
wan_link 3 down
wan 0
cluster start 2
wan 600
ok 'the observer finds another upstream host' wait_for 12 put 4 f newer
ok 'and keeps its lock' locks_are_held 4
wan_link 3 up
done_testing
