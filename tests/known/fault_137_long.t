#!/usr/bin/env bash
# After a TTL file is recreated, its writer's lock requests go to the new file only.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock setfattr
patient_up 2
A=$(host 1)/config/ttl B=$(host 2)/config/ttl
mkdir "$A" && setfattr -n gov.lifetime -v ttl=15s "$A"
lock_state() { if flock -n -s 8; then echo shared; else echo exclusive; fi; }

exec 7> "$A/beat" && echo first >&7 && sync "$A/beat"
sync_host "$B" && exec 8< "$B/beat"
wait_for 15 test ! -e "$A/beat"
flock -x 7 && echo second >&7
wait_for 15 test -e "$B/beat"
flock -s 7
known_fault 137 "$(lock_state)" exclusive shared 'a downgrade reaches the expired file'
flock -u 7 && mkdir "$A/after"
is "$(lock_state)" shared 'the workaround: unlock first'
exec 7>&- 8<&-
done_testing
