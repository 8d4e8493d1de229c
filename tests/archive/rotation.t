#!/usr/bin/env bash
# A replaced key file, key rotation, and purging a secret from the archive.  With any STORE of
# archive.sh; s3.py behaves like Garage here.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
store_has upload-ids
patient_up 1
OLD=$(url old) NEW=$(url new)
c=$(host 1)/config
ships old 1
archived 1
leaked=$(echo secret | gov put --print-rev "$c/f")
archived 1
new_host 2 --follow "$OLD"

cp "$GOV_ARCHIVE_KEY" "$tmp/old.key"
openssl rand -hex 32 > "$GOV_ARCHIVE_KEY"
with_old_key() { GOV_ARCHIVE_KEY=$tmp/old.key "$@"; }
ok "a replaced key file raises an alarm" wait_for 3 alarmed 1 'key file .* was changed'
echo harmless > "$c/f"
gov forget -f "$c/f" &> /dev/null
archived 1
ok "A2: the previous key still restores everything" with_old_key restores "$OLD" 1

finish() { archive_on 1 --key "$tmp/old.key" "$@" &> "$tmp/out"; }
exits 2 "the archive in use cannot be purged" finish purge --yes "$OLD"
store_has upload-ids full=new/tree
ships new 1
wait_for 3 reports 1 .archive.agreed
[ "$STORE" != s3.py ] ||
    exits 1 "nothing is purged before the new archive can be restored" finish purge --yes "$OLD"
store_has upload-ids
archived 1
exits 2 "purge needs --yes" finish purge "$OLD"
[ "$STORE" != s3.py ] || like "$(archive_on 1 purge --yes "file://$(objects new)" 2>&1)" '*another name for*' \
    "the archive in use is recognized under another URL"
ok "A2: the new key restores the new archive" restores "$NEW" 1

ok "the old archive is retired" finish retire "$OLD"
exits 3 "A8: a retired archive is not restored by default" with_old_key fetched "$OLD"
like "$(cat "$tmp/fetched.err")" '*use s3://gov/new*' "... and the error names its successor"
ok "... but its revisions remain" with_old_key fetched "$OLD" "$leaked"
like "$(with_old_key gov promote -y --state "$(state 2)" 2>&1)" '*was retired*' \
    "A8: a mirror of a retired archive is not promoted"
ok "the mirror is pointed at the new archive" archive_on 2 refollow "$NEW" > /dev/null
cluster restart 2
echo later > "$c/g"
ok "A5: ... and follows it" wait_for 3 grep -qs later "$(host 2)/config/g"

ok "the old archive is purged" finish purge --yes "$OLD"
[ "$STORE" = file ] || like "$(cat "$tmp/out")" '*soft deletion*' "... as far as govfs can see"
nok "... so the secret's revision is gone" with_old_key fetched "$OLD" "$leaked"
[ "$STORE" != s3.py ] ||
    is "$(find "$(objects old)"/{tree,log} -type f)" "" "... with all checkpoints and segments"
ok "... which can be repeated" finish purge --yes "$OLD"
exits 3 "the new archive does not have the secret's revision" fetched "$NEW" "$leaked"
if [ "$STORE" = s3.py ]; then
	nok "the live head was never deleted" grep '^DELETE.*/new/head' "$tmp/s3/requests"
	store_has versioned
	exits 1 "purge does not report success in a versioned bucket" finish purge --yes "$OLD"
	store_has forbidden
	fetched "$NEW"
	like "$(cat "$tmp/fetched.err")" '*s3:GetObject and s3:ListBucket*' \
	    "a refused read names both actions"
fi

done_testing
