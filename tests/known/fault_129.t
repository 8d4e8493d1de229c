#!/usr/bin/env bash
# A lock keeps an ephemeral file when its session ends, so its host sees nothing to recreate.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock setfattr
CLUSTER_CONF='session_ttl_ms = 5000' cluster_up 1
cluster add observer > /dev/null && cluster ready 60
there=$(host 1)/config/open here=$(host 2)/config/open
mkdir "$there" && setfattr -n gov.lifetime -v open "$there" && sync_host "$(host 2)"
exists() { sync_host "$there" && if [ -e "$there/$1" ]; then echo exists; else echo missing; fi; }

exec 7> "$here/locked" 8> "$here/unlocked"
sync_host "$there" && exec 9< "$there/locked" && flock -s 9
fault 2 net_drop_out -1
wait_for 10 test ! -e "$there/unlocked"
fault 2 net_drop_out 0
ok 'the workaround: a file that nobody has locked is recreated' \
    wait_for 20 test -e "$there/unlocked"
flock -u 9 && sync_host "$here" && mkdir "$(host 2)/config/after"
known_fault 129 "$(exists locked)" missing exists 'T8: the file exists while its creator runs'
exec 7>&- 8>&- 9<&-
done_testing
