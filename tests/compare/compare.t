#!/usr/bin/env bash
# F1 to F4, F11: seeded saves give the results of the last release.  This is a sample of ./run.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc readelf
need_release
first=$((GOV_SEED * 10000)) n=${COMPARE_SEQUENCES:-30}
compare() { "$GOV_SRC/tests/compare/run" "$@" >&2 {tap_out}>&- {tap_err}>&-; }

echo "# seeds $first:$((first + n))"
ok "$n sequences differ from the last release only as intended.py says" \
    compare --old "$release" --seeds $first:$((first + n))
ok "O9: a reload changes no result of $((n / 10)) sequences" \
    compare --old "$GOV_BUILD" --reload --seeds $first:$((first + n / 10))
ok "O9: after a reload, a truncation still yields to another host's earlier save" \
    compare --old "$GOV_BUILD" --reload --run 'plain 111 600 770 blind; a open 0 f wcta;
	a+ chmod f 666; r save f wt 122222 -; reload; a close 0'
ok "O9: flock(1) locks for the shell that opened the file read-only before a reload" \
    compare --old "$GOV_BUILD" --reload --run 'plain 000 600 777 blind; a open 3 l r; reload;
	a+ flock 3 ex; a open 0 f wt; a write 0 11; a+ flock 3 un; r cat f; a close 0;
	a+ flock 3 ex; break l; r save f wt 77 ex; a save f wt 12 -'
ok "O9: a rejected save under a lock continues after a reload and a stat" \
    compare --old "$GOV_BUILD" --reload --run 'json 000 600 777 blind; a open 3 l r; a flock 3 ex;
	a open 0 f wt; a write 0 -; a fsync 0; reload; a stat f; a write 0 12; a close 0'
done_testing
