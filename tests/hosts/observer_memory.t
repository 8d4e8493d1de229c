#!/usr/bin/env bash
# The heap of an idle observer without followers does not grow with the tree ("Disk and memory" in
# docs/install.md).  unit/backlog.t checks which entries it keeps.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr
patient_up 1
add_observer() { cluster add observer > /dev/null || bail_out "no observer joins"; }
heap_mib() { awk '/^RssAnon/ { print int($2 / 1024) }' "/proc/$(cluster pid "$1")/status"; }
heap_is_below() { [ "$(heap_mib "$1")" -lt "$2" ]; }
# A single observer keeps no entries, because no other could follow it.
add_observer
add_observer

# Many commits, because relay.c looks at the tree's size only every 1,024 entries.
mkdir "$(host 1)/config/large" "$tmp/small"
head -c 40000000 /dev/urandom | split -a 3 -b 25000 - "$(host 1)/config/large/"
# LMDB keeps the pages of its largest transaction, except those of large values.
head -c 3000000 /dev/urandom | split -a 3 -b 1400 - "$tmp/small/"
for directory in "$(host 1)"/config/small{1,2,3}; do
	{ mkdir "$directory" && gov apply "$tmp/small" "$directory"; } > "$tmp/said" 2>&1 ||
	    bail_out "$(< "$tmp/said")"
done
gov sync --all --timeout 5m "$(host 1)" > /dev/null || bail_out "the observers lack the files"
add_observer
sync_host "$(host 4)"
ok 'an observer that has joined a tree of 49 MB has a small heap' wait_for 10 heap_is_below 4 20

# The observers take the time from the voter, so the writes are now more than a minute old.
fault 1 wall_jump_s 120
ok 'so has one that has applied the writes, a minute later' wait_for 10 heap_is_below 3 35
echo "# MiB after joining: $(heap_mib 4); after the writes: $(heap_mib 3)"
ok 'both have the tree' wait_for 10 same 1 3 4
done_testing
