#!/usr/bin/env bash
# A rolling upgrade from 0.6.0, which has no lane, keeps the locks of a voter behind a slow link.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
need_release cb6f47e2
wan_up a a b
old=$release/govfsd new=$INSIDE
INSIDE=$old cluster_up 3
run_as() { cluster kill "$2" && INSIDE=$1 cluster start "$2" && cluster ready 60; } # PROGRAM I
mkdir "$tmp/files"
for n in 1 2 3 4; do head -c 1000000 /dev/urandom > "$tmp/files/$n"; done
has_files() { diff -r "$tmp/files" "$(host 3)/config/$1" &> /dev/null; }

keeps_lock() { # NAME
	make_leader 1
	hold_lock 3
	echo "$1" > "$(host 1)/config/first"
	wait_for 6 grep -qx "$1" "$(host 3)/config/first"
	wan 10 2
	cp -r "$tmp/files" "$(host 1)/config/$1"
	ok "$1: a queue of 16 s reaches the voter" wait_for 12 has_files "$1"
	ok "L4: $1: it keeps its lock" locks_are_held 3
	wan 0
	kill "${lock_holders[3]}"
	wait "${lock_holders[3]}"
}

run_as "$new" 1
keeps_lock old-voter
run_as "$new" 3
run_as "$old" 1
keeps_lock old-leader
done_testing
