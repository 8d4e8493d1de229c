#!/usr/bin/env bash
# O9: an observer that has missed entries needs no checkpoint after its relay has reloaded, even if
# it reaches no member.  The relay keeps no entry across a scrub.
# shellcheck disable=SC2154
if [ -z "${HAS_OWN_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
	HAS_OWN_NETWORK=1 exec unshare --net "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need inotifywait ip nft setpriv
[ -n "${HAS_OWN_NETWORK:-}" ] || skip_all 'needs a network namespace'
ip link set lo up
long_sessions_up 1
relay=$(cluster add observer) follower=$(cluster add observer)

# Only the follower has this group, so the rule matches only its connections.
printf '#!/bin/sh\nexec setpriv --regid 4242 --keep-groups "%s" "$@"\n' "$GOVFSD" > "$tmp/walled"
chmod +x "$tmp/walled"
cluster kill "$follower"
nft "add table ip t; add chain ip t out { type filter hook output priority 0; };
    add rule ip t out meta skgid 4242 tcp dport $(sed -n 's/^listen *=.*://p' "$DIR/1/govfs.conf") \
    reject with tcp reset" || skip_all 'needs nftables'
GOVFSD=$tmp/walled cluster start "$follower"
cluster ready 60

A=$(host 1)/config B=$(host "$follower")/config
before=$(n_checkpoints "$follower")
inotifywait -m -e create --format %f "$B" > "$tmp/events" 2> "$tmp/watching" &
wait_for 5 grep -qs established "$tmp/watching"
reload_relay() { sync_host "$(host "$relay")" && cluster restart "$relay"; }
handover_bytes() {
	find "/proc/$(cluster pid "$relay")/fd" -lname '/memfd:govfsd *' -exec stat -Lc %s {} +
}

partition "$follower"
for name in a b c; do
	mkdir "$A/$name" && rmdir "$A/$name"
	reload_relay
done
mkdir "$A/d"
reconnect "$follower"
wait_for 10 grep -qx d "$tmp/events"
is "$(xargs < "$tmp/events")" 'a b c d' 'O9: after three reloads, its watcher gets every event'
is "$(n_checkpoints "$follower")" "$before" 'O9: it installs no checkpoint'
is "$(handover_bytes)" 0 'the relay has freed the state that it was handed'

secret=correct-horse-battery-staple
partition "$follower"
echo $secret > "$A/db"
echo clean > "$A/db"
gov forget -f "$A/db" 2> /dev/null
sync_host "$(host "$relay")"
gov checkpoint --state "$(state "$relay")" > /dev/null
reload_relay
ok 'a reload scrubs a forgotten secret' grep -q 'scrub: erased' "$DIR/$relay/log"
reconnect "$follower"
wait_for 10 grep -qs clean "$B/db"
is "$(n_checkpoints "$follower")" $((before + 1)) 'the relay has not kept the scrubbed entries'
is "$(files_with $secret "$(state "$follower")")" '' 'so the follower never stores the secret'
done_testing
