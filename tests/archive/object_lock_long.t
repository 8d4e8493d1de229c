#!/usr/bin/env bash
# Numbered heads in a bucket that keeps every version: takeover, damage and cleanup.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
STORE=s3.py
. "$GOV_SRC/tests/archive.sh"
store_up
store_has versioned locked
patient_up 3
URL=$(url one) heads=$(objects one)/heads
KEEP=5s ships one 1 2 3
write() { echo "$2" | gov put "$(host "$1")/config/f" && archived "$1"; }
mirrored() { write "$1" "$2" && wait_for 6 grep -qx "$2" "$(host 4)/config/f"; }
n_versions() { find "$tmp/s3/versions/one/head" -type f | wc -l; }
has_one_series() { [ "$(find "$heads" -type f -printf '%.16f\n' | sort -u | wc -l)" = 1 ]; }

write 1 first
new_host 4 --follow "$URL"
for i in 1 2 3 4; do wait_for 6 write 1 $i; done
ok 'the heads are numbered' wait_for 9 has_one_series
before=$(n_versions)
for i in {1..12}; do write 1 "$i"; done
ok 'uploads do not add a version each' test $(($(n_versions) - before)) -lt 6
ok 'A5: the mirror follows' mirrored 1 numbered

store_has versioned locked lists=3600
ok 'A8: a restore finds the newest head without a listing' restores "$URL" 1
store_has versioned locked
gone=$(shipper 1) && other=$((gone % 3 + 1))
cluster kill "$gone"
for i in 1 2 3 4; do wait_for 6 write "$other" $i; done
ok 'A1: another host takes over' mirrored "$other" takeover
ok 'and deletes the old series' wait_for 9 has_one_series
truncate -s 30 "$heads"/*
ok 'A7: damaged heads are replaced' mirrored "$other" damaged
rm -f "$heads"/*
ok 'A7: so are lost ones' mirrored "$other" lost
ok 'A2: the archive is intact' restores "$URL" "$other"
done_testing
