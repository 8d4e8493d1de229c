#!/usr/bin/env bash
# An archive stays readable by both releases during a rolling upgrade.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

need_release
store_up
GOV=$release/gov GOVFSD=$release/govfsd patient_up 3
URL=$(url one)
ships one 1 2 3
write() { echo "$2" | gov put "$(host "$1")/config/$2" && archived "$1"; }
upgrade() { cluster kill "$1" && cluster start "$1" && cluster ready; }

write 1 old
ok "A2: this release restores the previous release's archive" restores "$URL" 1
upgrade 1
upgrade 2
cluster kill 3
cluster ready
write 1 mixed
GOV=$release/gov ok "A2: the previous release restores this release's uploads" restores "$URL" 1
GOVFSD=$release/govfsd cluster start 3
ok "the mixed cluster has one digest" wait_for 3 same 1 2 3
ok "... and no archive alarm" wait_for 3 calm 1
upgrade 3
ok "A9: the upgraded cluster adopts its settings" wait_for 3 reports 1 .archive.agreed
write 1 new
ok "... and the whole archive verifies" archive_on 1 verify > /dev/null

done_testing
