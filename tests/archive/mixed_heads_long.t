#!/usr/bin/env bash
# This release and the previous one take turns in writing the head of a versioned bucket.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
STORE=s3.py
. "$GOV_SRC/tests/archive.sh"
need_release
store_up
store_has versioned
GOV=$release/gov GOVFSD=$release/govfsd patient_up 3
URL=$(url one)
ships one 3
echo first | gov put "$(host 3)/config/f"
archived 3
PATH=$release:$PATH GOVFSD=$release/govfsd new_host 4 --follow "$URL"
cluster kill 1 && cluster start 1
old_restores() { GOV=$release/gov restores "$URL" "$1"; }

# Only a host with an [archive] section uploads.  h1 has this release.
from=3
for to in 1 3 1; do
	sed -i '/^\[archive\]/,$d' "$DIR/$from/govfs.conf"
	cluster restart $from
	ships one $to
	from=$to
	for i in 1 2 3; do
		echo "$to $i" | gov put "$(host $to)/config/f" && archived $to
	done
	ok "A1: h$to takes over" reports $to ".archive.by == \"h$to\""
	ok 'A5: an old mirror follows it' wait_for 3 grep -qx "$to 3" "$(host 4)/config/f"
	ok 'A2: this release restores the archive' restores "$URL" $to
	ok 'A2: so does the previous one' old_restores $to
done
ok 'the heads are numbered' test -d "$(objects one)/heads"
done_testing
