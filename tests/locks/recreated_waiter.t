#!/usr/bin/env bash
# A waiter has queued for an expired file, which its holder's next write recreates.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock
patient_up 2
here=$(host 1)/config/beats there=$(host 2)/config/beats
mkdir "$here" && setfattr -n gov.lifetime -v ttl=3s "$here"

count_commands() { metric 1 govfs_commands_proposed; }
has_proposed() { [ "$(count_commands)" -ge "$1" ]; }

exec 9>> "$here/job" 8>> "$here/job"
echo first >&9 && sync "$here/job" && sync_host "$there"
ok 'the open file expires' wait_for 5 test ! -e "$there/job"
ok 'its writer locks it' flock 9
setfattr -n gov.lifetime -v ttl=1h "$here"
n_commands=$(count_commands)
{ flock 8 && : > "$tmp/granted"; } 9>&- &
waiter=$!
exec 8>&-
wait_for 5 has_proposed $((n_commands + 1))
echo second >&9
ok 'a write recreates the file' wait_for 5 test -s "$there/job"
exec 7< "$there/job"
ok 'another host locks the new file' flock -n 7
flock -u 9
has_settled() { [ -e "$tmp/granted" ] || grep -qs ^waits "$(host 1)/.gov/locks/config/beats/job"; }
wait_for 5 has_settled
nok 'L1: the unlock does not make the waiter a second holder' test -e "$tmp/granted"
exec 7<&-
ok 'the waiter gets the lock of the new file next' wait_for 5 test -e "$tmp/granted"
exec 9>&-
wait $waiter
done_testing
