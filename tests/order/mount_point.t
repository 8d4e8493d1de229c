#!/usr/bin/env bash
# The kernel refuses to rename or remove a mount point, so replay cannot deliver such a change.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 2
a=$(host 1)/config b=$(host 2)/config

has_alarm() { gov health --state "$(state "$1")" | grep -q "$2"; }
lacks_alarm() { ! has_alarm "$@"; }

mkdir "$a/old" "$a/gone"
echo content > "$a/old/file"
sync_host "$(host 2)"

mount -t tmpfs none "$b/old" || bail_out "cannot mount"
mv "$a/old" "$a/new"
nok "O11: the cluster-wide barrier fails" gov sync --all --timeout 500ms "$a"
nok "O4: and so does that host's own" gov sync "$b"
ok "O12: an alarm names the directory" wait_for 5 has_alarm 2 "h2 still shows '\(old\|new\)'"
ok "other hosts report it too" wait_for 5 has_alarm 1 'h2 is .* behind: .*mount point'
like "$(cat "$(host 2)/.gov/health")" 'lagging*' ".gov/health says that the host is lagging"
echo later > "$a/other"
ok "other changes still arrive" wait_for 5 grep -q later "$b/other"
cluster restart 2
ok "the alarm survives a reload" wait_for 5 has_alarm 2 'still shows'

umount "$b/old"
ok "after the unmount, the barrier succeeds" wait_for 5 gov sync --all "$a" > /dev/null
is "$(cat "$b/new/file")" content "and the host shows the new name"
ok "the alarm ends" wait_for 5 lacks_alarm 2 'still shows'

mount -t tmpfs none "$b/gone" || bail_out "cannot mount"
rmdir "$a/gone"
nok "O11: a removed mount point fails the barrier too" gov sync --all --timeout 500ms "$a"
umount "$b/gone"
sync_host "$b"
nok "until it is unmounted" test -e "$b/gone"
done_testing
