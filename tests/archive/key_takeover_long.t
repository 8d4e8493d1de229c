#!/usr/bin/env bash
# A host that takes over uploading after the key file was replaced still uses one key.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE="file"
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 3
ships one 1 2 3
for i in 1 2 3; do
	archived "$i"
done
cp "$GOV_ARCHIVE_KEY" "$tmp/old.key"
openssl rand -hex 32 > "$GOV_ARCHIVE_KEY"

uploader=$(shipper 1)
a=$((uploader % 3 + 1)) b=$(((uploader + 1) % 3 + 1))
cluster kill "$uploader"
cluster ready
echo after | gov put "$(host "$a")/config/f"
archived "$a"
trees() { find "$(objects one)/tree" -type f ! -name '*~*' | wc -l; }
more_trees_than() { [ "$(trees)" -gt "$1" ]; }
before=$(trees)
checkpoints "$a" "$b"
wait_for 3 more_trees_than "$before"
GOV_ARCHIVE_KEY=$tmp/old.key ok "A2: the previous key reads every segment and checkpoint" \
    archive_on "$a" verify > /dev/null

done_testing
