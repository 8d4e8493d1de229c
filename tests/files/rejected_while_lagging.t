#!/usr/bin/env bash
# Each rejected write makes a lagging mount retain the file's content once more.  If the file is
# open, they must not all free its one copy.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr
MALLOC_PERTURB_=165 GLIBC_TUNABLES=glibc.malloc.tcache_count=0 patient_up 2
A=$(host 1)/config B=$(host 2)/config
retains_nothing() { [ "$(metric 1 govfs_past_bytes)" = 0 ]; }

wait_for 5 setfattr -n gov.check -v '*.json: json' "$A"
echo '[]' > "$A/f.json"
exec {reader}< "$A/f.json"
read -r -u "$reader"
fault 1 replay_hold 1
for n in 1 2 3; do
	mkdir "$B/$n"
	nok "write $n is rejected" gov put "$B/f.json" <<< '[' 2> /dev/null
done
exec {reader}<&-
fault 1 replay_hold 0
mkdir "$B/last"
ok "the retained content is freed" wait_for 3 retains_nothing
is "$(< "$A/f.json")" '[]' "R1: the mount still serves the old content"
done_testing
