#!/usr/bin/env bash
# L4: a host keeps its session while it uses more than 2^32 inode numbers.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need flock jq
patient_up 1
wait_for 10 uses_newest_level 1
observer=$(cluster add observer)
A=$(host 1) B=$(host "$observer")

gov ttl "$B/status" 1h > /dev/null
mkdir "$B/status/web" "$B/config/members"
gov attr "$B/config/members" gov.lifetime session
echo up > "$B/config/members/b"
exec 7> "$B/locks/held"
flock 7

n_files=0
new_range() { touch "$B/config/f$((++n_files))" && range=$(($(stat -c %i "$B/config/f$n_files") >> 32)); }
has_left_range() { new_range && [ "$range" != "$1" ]; }
use_half_range() { new_range && fault "$observer" inodes_skip $((1 << 31)) && wait_for 5 has_left_range "$range"; }

echo first > "$B/status/web/first"
exec 8> "$B/config/unsaved"
use_half_range
echo second > "$B/status/web/second"
echo saved >&8
exec 8>&-
cluster restart "$observer" 7>&-
for _ in 1 2 3; do use_half_range; done
sync_host "$A"
is "$(< "$A/config/unsaved")" saved 'a file that was created in the previous range is saved'
exits 1 'L4: the lock is still held after four ranges and a reload' flock -n "$A/locks/held" true 7>&-
ok 'T3: the ephemeral file still exists' test -e "$A/config/members/b"
is "$(repeated stat -c %i "$A"/config/*)" '' 'no two files have the same number'

cluster restart 1 7>&-
is "$(gov services --state "$(state 1)" --json web | jq -r .host | xargs)" "h$observer h$observer" \
    'after a reload, gov services knows the host of instances from older ranges'
ok 'both hosts have the same state' wait_for 5 same 1 "$observer"
done_testing
