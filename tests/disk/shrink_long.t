#!/bin/bash
# A stalled backup made the previous release's database file grow for good.  The file shrinks
# after the upgrade, under the same mount, and the same backup no longer makes it grow.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr tar
need_release 3f806d90

new=$GOVFSD
GOVFSD=$release/govfsd
make_tmp
cp "$GOVFSD" "$tmp/govfsd"
GOVFSD=$tmp/govfsd
patient_up 1
config=$(host 1)/config

file_mib() { echo $(($(stat -c %s "$(state 1)/store/data.mdb") >> 20)); }
# shellcheck disable=SC2317
is_small() { [ "$(file_mib)" -lt 40 ]; }
overwrite() { { echo "$2"; cat "$tmp/bytes"; } > "$tmp/last" && cp "$tmp/last" "$config/$1"; }

# The backup's reader takes one byte, and the rest only after a hundred writes of the last file.
write_during_backup() {
	local i
	gov backup --state "$(state 1)" - 2> "$tmp/errors" | {
		dd bs=1 count=1 status=none
		for i in $(seq 100); do overwrite z "$1.$i"; done
		cat
	} > "$tmp/backup.tar"
}

setfattr -n gov.keep -v 0 "$config"
head -c 900000 /dev/urandom > "$tmp/bytes"
for name in a b c d e f g h z; do overwrite "$name" first; done
write_during_backup old
ok "the previous release's file has grown to $(file_mib) MiB" test "$(file_mib)" -gt 80

exec {open}< "$config/a"
cp "$new" "$GOVFSD.new"
mv "$GOVFSD.new" "$GOVFSD"
cluster restart 1 {open}<&-
ok "it shrinks after the upgrade" wait_for 30 is_small
is "$(head -n 1 <&"$open")" first "without a restart of the mount"
exec {open}<&-
ok "the contents are intact" cmp "$tmp/last" "$config/z"
ok "the copy's directory is removed" wait_for 10 test ! -e "$(state 1)/store.compact"

write_during_backup new
ok "the same backup now leaves the file at $(file_mib) MiB" is_small
is "$(tar -xOf "$tmp/backup.tar" config/z 2> /dev/null | head -n 1)" old.100 \
    "and it holds the revision at which it began"

cluster kill 1
cluster start 1
nok "after a crash, the new file is used as it is" grep -q rebuilding "$DIR/1/log"
is "$(head -n 1 "$config/z")" new.100 "with the last write"
ok "the database passes its check" same 1
done_testing
