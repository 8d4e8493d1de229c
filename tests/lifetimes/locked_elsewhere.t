#!/usr/bin/env bash
# A lock keeps an ephemeral file when its session ends, so its host recreates it after the unlock.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock setfattr
CLUSTER_CONF='session_ttl_ms = 5000' cluster_up 1
cluster add observer > /dev/null && cluster ready 60
there=$(host 1)/config/open here=$(host 2)/config/open
mkdir "$there" && setfattr -n gov.lifetime -v open "$there" && sync_host "$(host 2)"

exec 7> "$here/locked" 8> "$here/unlocked"
sync_host "$there" && exec 9< "$there/locked" && flock -s 9
fault 2 net_drop_out -1
wait_for 10 test ! -e "$there/unlocked"
fault 2 net_drop_out 0
ok 'T8: a file that nobody has locked is recreated' \
    wait_for 20 test -e "$there/unlocked"
inode=$(stat -c %i "$there/locked")
is_recreated() { local now; now=$(stat -c %i "$there/locked") && [ "$now" != "$inode" ]; }
flock -u 9
ok 'T8: so is the other, once it is unlocked' wait_for 10 is_recreated 2> /dev/null
exec 7>&- 8>&- 9<&-
ok 'T4: and it ends at the close' wait_for 10 test ! -e "$there/locked"
done_testing
