#!/bin/bash
# O3, O4: calls by a path, behind changes of another host that aren't replayed yet.  See paths.py.
#
# PATHS_CASES of each kind, drawn by SEED; 0: all, which takes ten minutes.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

# paths SIGNALS DESCRIPTION
paths() {
	rm -rf "$(host 2)"/{config,locks}/*
	python3 "$GOV_SRC/tests/order/paths.py" "${SEED:-1}" "${PATHS_CASES:-30}" "$1" \
	    "$tmp" "$(host 1)" "$(host 2)" > "$tmp/out" 2>&1 {tap_out}>&- {tap_err}>&-
	is "$?" 0 "$2"
	diag "$(cat "$tmp/out")"
}

patient_up 2
for queue in 0 1; do
	fault 1 replay_queue $queue
	host=$([ $queue = 0 ] && echo late || echo far behind)
	paths flock,mkdir,excl,rename,sync "O3: with a lock or a barrier any call is fresh ($host)"
	paths call "O3: after any call an open is ($host)"
done
cluster down
rm -rf --one-file-system "$DIR"
patient_up 2 -o strict
paths strict "O4: on a strict mount it always is"
done_testing
