#!/usr/bin/env bash
# A write just after the start waits for the session, and a backup removes abandoned files.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need flock jq
patient_up 3 --no-mount
reports() { gov status --state "$(state 3)" --json | jq -e "$1" > /dev/null; }

# The other hosts cannot commit the session while their logs are held.
[ "$(cluster leader)" != 3 ] || gov transfer --state "$(state 1)" h1 > /dev/null
cluster kill 3
for i in 1 2; do fault $i wal_sync_hold 1; done
cluster start 3
wait_for 9 reports '.health == "ok"'
ok 'the host has a quorum, but no session' reports '.writable | not'
gov put --state "$(state 3)" config/first <<< first > /dev/null &
put=$!
for i in {1..8}; do reports .id; done # gives the request time to arrive
for i in 1 2; do fault $i wal_sync_hold 0; done
ok 'gov put waits for the session' wait $put

mkdir "$tmp/backups"
cd "$tmp/backups" || bail_out 'no directory'
touch .govfs-partial-killed .govfs-partial-active .backup.tar.abcdef
flock .govfs-partial-active gov backup --state "$(state 1)" backup.tar > /dev/null
is "$(LC_ALL=C ls -A)" $'.backup.tar.abcdef\n.govfs-partial-active\nbackup.tar' \
    "a backup removes a killed backup's temporary file, and no other"
done_testing
