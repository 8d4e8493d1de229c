#!/usr/bin/env bash
# A host that is slow to apply a command does not lead, and costs nobody a session.
# The fault point apply_slices makes any command as long as the test needs.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need etcdctl jq
CLUSTER_CONF='session_ttl_ms = 6000
write_timeout_ms = 30000' cluster_up 3
cluster add observer > /dev/null
etcd_up

find_roles() { leader=$(cluster leader) other=$((leader % 3 + 1)) third=$((other % 3 + 1)); }
write() { now_ms | gov put "$(host "$1")/config/f"; }
status() { gov status --json --state "$(state "$1")" | jq -r ".$2"; }
leads() { [ "$(status "$1" leader)" = "h$1" ]; }
follows() { ! leads "$1"; }
hold() { for i; do fault "$i" apply_slices -1; done; }
release() { for i; do fault "$i" apply_slices 0; done; }
has_successor() { for successor in $other $third; do ! leads "$successor" || return 0; done; false; }
renewals_reach() { (($(metric "$1" govfs_renewals) >= $2)); }
# Four hosts renew three times per TTL, so this takes longer than a session lasts.
await_renewals() { wait_for 10 renewals_reach "$1" $(($(metric "$1" govfs_renewals) + 16)); }
has_committed() { (($(status "$1" commit) > $(status "$1" applied))); }

# Between equal followers, the choice depends on their IDs, so each takes a turn.
for slow in 2 3; do
	wait_for 10 gov transfer h1 --state "$(state 1)"
	hold $slow
	write 1
	nok "gov transfer does not choose a host with a backlog" \
	    gov transfer h$slow --state "$(state 1)" 2> /dev/null
	cluster restart 1
	ok "O9: nor does a reload" wait_for 10 leads $((5 - slow))
	is "$(grep 'transferring leadership' "$DIR/1/log" | tail -n 1 | grep -o 'h.$')" \
	    h$((5 - slow)) "not even at first"
	release $slow
	wait_for 10 same 1 2 3
done

find_roles
lease=$(grant 300) unrelated=$(grant 300)
wait_for 10 same 1 2 3
hold "$leader"
via "$other" etcdctl lease revoke "$lease" > /dev/null
ok "E4: a keep-alive of another lease does not wait for the slow leader" \
    via "$leader" timeout 60 etcdctl lease keep-alive --once "$unrelated" > /dev/null
# Not at the same time: one renewal would carry both leases, and both would wait for a barrier.
via "$leader" etcdctl lease keep-alive --once "$lease" > "$tmp/keep-alive" 2>&1 &
ok "O6: writes continue while only the leader is slow" write "$other"
ok "O6: because it hands over" follows "$leader"
release "$leader"
wait $!
like "$(< "$tmp/keep-alive")" '*not found*' "a keep-alive there does not outlive the revocation"

find_roles
hold "$leader" "$third"
write "$other"
ok "O6: a slow leader hands over even if only one voter is fast" wait_for 10 leads "$other"
release "$leader"
wait_for 10 same "$leader" "$other"

# The slow host sends both commands again to each new leader.
term=$(status "$other" term)
for target in "$leader" "$other"; do
	gov transfer "h$target" --state "$(state "$third")" > /dev/null 2>&1 &
	wait_for 10 leads "$target"
done
await_renewals "$other"
is "$(status "$other" term)" $((term + 2)) "each transfer moves the leadership once"
release "$third"
wait_for 10 same 1 2 3

find_roles
hold 1 2 3 4
write "$other" &
wait_for 10 has_committed "$other"
await_renewals "$leader"
ok "a leader stays while all hosts are slow" leads "$leader"
# Its successor has the same backlog.
cluster kill "$leader"
wait_for 10 has_successor
ok "T7: a new leader confirms renewals during its backlog" await_renewals "$successor"
release "$other" "$third" 4
ok "the write succeeds" wait $!
cluster start "$leader"
cluster ready

# One of these is the observer's upstream host.
hold 4
write 1
for i in 1 2 3; do cluster restart "$i"; done
wait_for 10 write 1
await_renewals "$(cluster leader)"
ok "an observer that reconnects during a large command serves reads" \
    grep -q . "$(host 4)/config/f"
release 4
ok "all hosts have the same tree" wait_for 10 same 1 2 3 4
is "$(matching 'locks and ephemeral files are lost' "$DIR"/{"$other","$third",4}/log)" '' \
    "L4: no running host has lost its session"
done_testing
