#!/usr/bin/env bash
# L1, L3: no seed of the lock simulator has a second holder, a lost write or a crash.  Other faults
# are only printed, because about one seed in a thousand meets a row of docs/known-faults.md.
# It runs LOCK_SEEDS seeds from GOV_SEED on; `tests/run release locks` draws 1,000 fresh ones.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
n=${LOCK_SEEDS:-4} jobs=$(nproc)

# Parts of the simulator's messages.
cat > "$tmp/severe" <<'END'
has two holders
counts on a lock
a lock that is lost is reported as granted
a promise is made without a lock
a call succeeds on a descriptor that has lost its lock
is removed while it is locked
a former holder can overwrite its successor
a write is committed after its lock
a lock is granted before earlier changes are visible
a read misses what was written before the lock
succeeds without a commit
is recreated with another content
govfsd has given up its mount
END
reworded() {
	while read -r message; do
		grep -qF "$message" "$GOV_SRC"/tests/sim/locks/*.c || echo "$message"
	done < "$tmp/severe"
}
is "$(reworded)" '' 'the simulator still has each of these messages'

for ((job = 0; job < jobs; job++)); do
	first=$((n * job / jobs)) end=$((n * (job + 1) / jobs))
	"$GOV_BUILD/tests/sim/locks.t" $((GOV_SEED + first)) $((end - first)) \
	    > "$tmp/output.$job" 2> "$tmp/errors.$job" &
done
wait
cat "$tmp"/output.* > "$tmp/results"
! grep -m 1 -o 'SKIP .*' "$tmp/results" > "$tmp/reason" || {
	skip "$(cut -c 6- "$tmp/reason")"
	done_testing
}
sed -n 's/^not ok [0-9]* - //p' "$tmp/results" > "$tmp/failed"
[ ! -s "$tmp/failed" ] || diag "$(cat "$tmp/failed")
To see a seed's history, run: $GOV_BUILD/tests/sim/locks.t -v SEED"

is "$(grep -cE '^(not )?ok [0-9]+ - seed ' "$tmp/results")" "$n" "$n seeds from $GOV_SEED on have run"
is "$(matching -Ff "$tmp/severe" "$tmp/failed")" '' 'none has a second holder or a lost write'
# A signal's name begins with a capital letter, and an exit without a violation has no message.
is "$(LC_ALL=C matching -E '^seed [0-9]+: *([A-Z]|$)' "$tmp/failed")" '' 'none crashes'
is "$(matching -v '^seed ' "$tmp/failed")" '' 'together they reach each kind of event'
done_testing
