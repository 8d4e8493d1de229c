#!/usr/bin/env bash
# A recreated file gets its own gov.lifetime in a second commit.  Its host keeps following the
# holder if another change comes first.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr getfattr
CLUSTER_CONF=$'session_ttl_ms = 10000\nwrite_timeout_ms = 20000' cluster_up 3
leader=$(cluster leader)
follower=$((leader % 3 + 1))
there=$(host "$leader")/config here=$(host $follower)/config
mkdir "$there/open" && setfattr -n gov.lifetime -v open "$there/open" && sync_host "$here"
is_ephemeral() { [ "$(getfattr --absolute-names --only-values -n gov.lifetime "$1")" = open ]; }

exec 7> "$here/own" 8> "$here/open/inherited"
sync "$here/own" && setfattr -n gov.lifetime -v open "$here/own" && sync_host "$there"
fault $follower net_drop_out -1
wait_for 20 test ! -e "$there/own"
fault $follower wal_sync_delay_ms 800
fault $follower net_drop_out 0
tap_eager=1 wait_for 20 test -e "$there/own" && mv "$there/own" "$there/moved"
tap_eager=1 wait_for 20 test -e "$there/open/inherited" && mv "$there/open/"{inherited,moved}
fault $follower wal_sync_delay_ms 0
wait_for 10 is_ephemeral "$there/moved" && sync_host "$here"
exec 7>&- 8>&-
ok "T4: a file with its directory's lifetime ends at the close" \
    wait_for 10 test ! -e "$there/open/moved"
ok 'T4: so does a file with its own lifetime' wait_for 10 test ! -e "$there/moved"
done_testing
