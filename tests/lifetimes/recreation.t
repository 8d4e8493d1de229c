#!/usr/bin/env bash
# T8: a lagging host recreates its ephemeral files.  It replaces no successor's file, and what it
# recreates still ends with its session.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/lifetimes/lib.sh
. "$GOV_SRC/tests/lifetimes/lib.sh"
need_mounts
need setfattr getfattr
CLUSTER_CONF='session_ttl_ms = 5000' cluster_up 3
leader=$(cluster leader)
victim=$((leader % 3 + 1))
there=$(host "$leader")/config here=$(host $victim)/config
mkdir "$there/open" && setfattr -n gov.lifetime -v open "$there/open" && sync_host "$here"

exec 6> "$here/open/inherited" 7> "$here/explicit" 8> "$here/leader"
setfattr -n gov.lifetime -v open /proc/self/fd/7 /proc/self/fd/8
echo old >&8
setfattr -n gov.lifetime -v forever "$there/open"
sync_host "$here"
fault $victim net_drop_out -1
wait_for 15 gone "$there/leader"

# The host learns of each commit two seconds late, also of the one that opens its session.
fault $victim wal_sync_delay_ms 2000
fault $victim net_drop_out 0
wait_for 30 grep -qw h$victim "$there/../.gov/sessions"
echo successor > "$there/leader"
ok 'T8: the files are recreated' wait_for 30 test -e "$there/explicit" -a -e "$there/open/inherited"
fault $victim net_drop_out -1
ok 'T4: one ends with the session, although its host was cut off at once' \
    wait_for 15 gone "$there/explicit"
ok "T4: so does one whose directory has lost its lifetime" wait_for 5 gone "$there/open/inherited"
is "$(cat "$there/leader") $(life "$there/leader")" 'successor forever' \
    'T8: a file that has just taken the name is not replaced'
fault $victim wal_sync_delay_ms 0
fault $victim net_drop_out 0
ok 'T8: the others return again' wait_for 30 has_life "$there/explicit" open
exec 6>&- 7>&- 8>&-
ok 'T4: and end at the close' wait_for 10 gone "$there/explicit"
is "$(cat "$there/leader")" successor "T8: the close leaves the successor's file"
done_testing
