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
done_testing
