#!/usr/bin/env bash
# The log reports missing changes from the time of a user's access, and counts no others.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr setpriv
patient_up 1
umask 022
M=$(host 1)
install "$GOV" "$tmp/gov"
member() { setpriv --reuid 7001 --regid 7001 --groups 7101 "$tmp/gov" "$@"; }
counted='*incomplete: * changes in revisions*' uncounted='*incomplete: changes were evicted*'

dir=$M/config/twice
mkdir -p "$dir/unkept"
setfattr -n gov.keep -v off "$dir/unkept"
echo 1 > "$dir/unkept/open"
chmod 700 "$dir"
echo 2 > "$dir/unkept/closed"
chmod 755 "$dir"
like "$(member log "$dir/unkept" 2>&1)" "$uncounted" \
    'a log is still incomplete after a time without access'

dir=$M/config/old
install -d -m 700 "$dir"
setfattr -n gov.keep -v off "$dir"
echo 1 | tee "$dir"/{a,b} > /dev/null
gov access grant @7101 read "$dir" > /dev/null
granted=$(gov sync "$dir")
change() { echo "$RANDOM" | tee "$M/config/kept" > "$dir/c"; }
has_expired() { change && [ ! -e "$M/.gov/rev/$granted" ]; }
# History expires in blocks of 32 revisions.
for _ in {1..32}; do change; done
fault 1 lived_s 9000000
ok 'the grant leaves the retained history' wait_for 60 has_expired
change
like "$(member log "$dir" 2>&1)" "$uncounted" 'a count that may begin before it is still withheld'
like "$(gov log "$dir" 2>&1)" "$counted" 'except from root'
done_testing
