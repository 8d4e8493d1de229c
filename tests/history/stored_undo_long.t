#!/usr/bin/env bash
# gov restore undoes changes in the history of each stored format, and restores from its backup.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/compat/stored.sh"
need_mounts
need getfattr zstd

for name in $(stored_names); do
	unpack "$name"
	has_history || continue
	cluster up 2 || bail_out "$name does not start"
	top=$(host 1)
	gov restore "$top/undo/replaced" > "$tmp/output" 2>&1
	is "$(< "$top/undo/replaced")" good "$name: an unlink and a create are one change"
	gov restore "$top/undo/job/f" > "$tmp/output" 2>&1
	is "$(< "$top/undo/job/f")" good "$name: a job is undone"

	rm "$top/expiring/link"
	gov restore --from "$stored/backup.tar" "$top/expiring" > "$tmp/output"
	is "$(cd "$top" && getfattr -h --only-values -n gov.lifetime expiring/link)" forever \
	    "$name: a permanent link from the backup is permanent"
	ok "$name: the hosts have one digest" wait_for 5 same 1 2
done
done_testing
