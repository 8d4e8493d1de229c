#!/usr/bin/env bash
# A follower resends a slow create, and applies that repeat together with a later setxattr.  It must
# still know that the lifetime is the file's own, because a recreation has to set it again.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr getfattr
CLUSTER_CONF=$'session_ttl_ms = 10000\nwrite_timeout_ms = 20000' cluster_up 3
leader=$(cluster leader)
follower=$((leader % 3 + 1))
third=$((follower % 3 + 1))
there=$(host "$leader")/config/member here=$(host $follower)/config/member
delay_disks() { fault "$leader" wal_sync_delay_ms "$1" && fault $third wal_sync_delay_ms "$1"; }
is_ephemeral() {
	[ "$(getfattr --absolute-names --only-values -n gov.lifetime "$there" 2> /dev/null)" = open ]
}

delay_disks 1800
exec 7<> "$here"
fault $follower net_drop_in -1
setfattr -n gov.lifetime -v open "$here" &
delay_disks 0
wait_for 20 is_ephemeral
fault $follower net_drop_in 0
wait $!

fault $follower net_drop_out -1
wait_for 30 test ! -e "$there"
fault $follower net_drop_out 0
ok 'T8: the file is recreated with its own lifetime' wait_for 20 is_ephemeral
exec 7>&-
ok 'T4: and ends at the close' wait_for 10 test ! -e "$there"
done_testing
