#!/usr/bin/env bash
# Each test file is in a level, and no test builds another release.
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
cd "$GOV_SRC/tests" || exit

listed() { awk '/^[a-z]/ { print $2 }' tiers; }
# A compiled test exists only after its build, so look for its source.
missing() {
	local name
	while read -r name; do
		[ -e "$name" ] || [ -e "${name%.t}.c" ] || [ -d "${name%.t}" ] || echo "$name"
	done
}

is "$(./run --unassigned)" '' 'each test file is in a level'
is "$(listed | missing)" '' 'each test of tests/tiers exists'
is "$(grep '^[a-z]' quick | missing)" '' 'each test of tests/quick exists'
is "$(repeated listed)" '' 'no test has two classes'
is "$(awk '/^[a-z]/ && !/^(default|sanitize|timed) / { print $2 }' tiers | matching -xFf - quick)" '' \
    'no quick test is also left to the release check'
is "$(matching -rn --include='*.t' --include='*.sh' 'tests/build-release"' . |
    matching -ve '--cached' -e '^./levels.t')" '' 'tests only ask for a release that is already built'
done_testing
