#!/usr/bin/env bash
# W1: the second scenario of events/cross.c, until its watcher sees one name created twice.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
make_tmp

# On a busy machine, about one run in 30 shows the fault.
repeat() {
	for _ in {1..150}; do
		[ ! -s "$tmp/duplicates" ] || break
		"$GOV_BUILD/tests/events/cross.t" 3 1000 0 2 2>&1 |
		    sed -n 's/^not ok .*W1: no name was created twice$/twice/p' >> "$tmp/duplicates"
	done
}
for _ in 1 2 3 4; do repeat {tap_out}>&- {tap_err}>&- & done
wait
known_fault 90 "$(sort -u "$tmp/duplicates")" twice '' 'no name is created twice'
done_testing
