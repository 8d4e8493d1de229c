#!/usr/bin/env bash
# The log reports missing changes from the time of a user's access, and counts no others.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr setpriv
patient_up 1
umask 022
M=$(host 1)
install "$GOV" "$tmp/gov"
member() { setpriv --reuid 7001 --regid 7001 --groups 7101 "$tmp/gov" "$@"; }
uncounted='*incomplete: changes were evicted*'

dir=$M/config/twice
mkdir -p "$dir/unkept"
setfattr -n gov.keep -v off "$dir/unkept"
echo 1 > "$dir/unkept/open"
chmod 700 "$dir"
echo 2 > "$dir/unkept/closed"
chmod 755 "$dir"
like "$(member log "$dir/unkept" 2>&1)" "$uncounted" \
    'a log is still incomplete after a time without access'
done_testing
