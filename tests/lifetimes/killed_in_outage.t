#!/usr/bin/env bash
# Writers are killed while their heartbeats wait, and the commits are then refused for lack of a
# quorum.  The timer of files that stay open must not find their freed drafts.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
MALLOC_PERTURB_=165 CLUSTER_CONF='session_ttl_ms = 30000
write_timeout_ms = 2000' cluster_up 3
leader=$(cluster leader)
beats=$(host "$leader")/status

hold_disks() {
	for i in 1 2 3; do [ $i = "$leader" ] || fault $i wal_sync_hold "$1" > /dev/null; done
}
has_written() { grep -q '^pos:.2$' "/proc/$1/fdinfo/3" || [ ! -e "/proc/$1/fd/1" ]; } # or ended
is_refused() { ! echo 1 > "$beats/probe"; }
is_shown() { [ "$(< "$beats/open")" = 1 ]; }

gov attr "$beats" gov.lifetime ttl=1h
for n in {1..12} probe; do echo 0 > "$beats/$n"; done
hold_disks 1
# The leader proposes only the first few commands.  The others are sure not to be applied.
for n in {1..12}; do
	python3 -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY)
os.write(fd, b"1\n")
os.fsync(fd)' "$beats/$n" &> /dev/null {tap_out}>&- {tap_err}>&- &
	wait_for 2 has_written $!
	kill -9 $!
	wait $!
done 2> /dev/null
wait_for 3 is_refused
hold_disks 0
wait_for 3 gov put "$beats/probe" <<< 2
exec {fd}>> "$beats/open"
echo 1 >&$fd
beats=$(host $((leader % 3 + 1)))/status
ok 'govfsd goes on committing the files that stay open' wait_for 2 is_shown
exec {fd}>&-
done_testing
