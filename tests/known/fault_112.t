#!/usr/bin/env bash
# The etcd gateway renews several leases in one request, and the leader gives one answer for all.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need curl etcdctl jq
patient_up 3
etcd_up
leader=$(cluster leader)
slow=$((leader % 3 + 1))

# renew HOST SECONDS LEASE...: on one stream.  Prints the first lease's TTL, if that arrives in time.
renew() {
	local lease
	for lease in "${@:3}"; do printf '{"ID":"%d"}\n' "0x$lease"; done |
	    curl -sN --max-time "$2" --data-binary @- "${endpoint[$1]}/v3/lease/keepalive" |
	    jq -rs '.[0].result.TTL // "no answer"'
}

revoked=$(grant 300) living=$(grant 300)
wait_for 10 same 1 2 3
fault $slow apply_slices -1
via "$leader" etcdctl lease revoke "$revoked" > /dev/null
is "$(renew $slow 60 "$living")" 300 'a lagging host renews a lease'
known_fault 112 "$(renew $slow 2 "$living" "$revoked")" 'no answer' 300 \
    'also together with a lease that was just revoked'
is "$(renew "$leader" 60 "$living" "$revoked")" 300 "the workaround: another host's gateway"
fault $slow apply_slices 0
done_testing
