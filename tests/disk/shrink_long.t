#!/bin/bash
# The database file shrinks after a large deletion, under the same mount, and a stalled backup does
# not make it grow.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr tar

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
		for i in $(seq 100); do overwrite z "new.$i"; done
		cat
	} > "$tmp/backup.tar"
}

setfattr -n gov.keep -v 0 "$config"
head -c 900000 /dev/urandom > "$tmp/bytes"
for name in a b c d e f g h z; do overwrite "$name" first; done
for i in $(seq 100); do cp "$tmp/bytes" "$config/large$i"; done
ok "the file has grown to $(file_mib) MiB" test "$(file_mib)" -gt 80

exec {open}< "$config/a"
rm "$config"/large*
ok "it shrinks after the deletion" wait_for 30 is_small
is "$(head -n 1 <&"$open")" first "without a restart of the mount"
exec {open}<&-
ok "the contents are intact" cmp "$tmp/last" "$config/z"
ok "the copy's directory is removed" wait_for 10 test ! -e "$(state 1)/store.compact"

write_during_backup
ok "a stalled backup leaves the file at $(file_mib) MiB" is_small
is "$(tar -xOf "$tmp/backup.tar" config/z 2> /dev/null | head -n 1)" first \
    "and it holds the revision at which it began"

cluster kill 1
cluster start 1
nok "after a crash, the new file is used as it is" grep -q rebuilding "$DIR/1/log"
is "$(head -n 1 "$config/z")" new.100 "with the last write"
ok "the database passes its check" same 1
done_testing
