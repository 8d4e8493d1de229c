#!/usr/bin/env bash
# Hosts go from one Debian to the other and back, one at a time: their libraft is
# another one (src/consensus/raft/compat.h), the group and its logs stay the same.
#
# The other one's programs are what tests/debian has built; they run here with the
# libraries from there.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

there=
for root in "${GOV_DEBIANS:-/var/cache/govfs-debian}"/*/; do
	[ -x "$root/src/build/tests/unit/group.t" ] &&
	    ! cmp -s "$root/etc/debian_version" /etc/debian_version &&
	    there=${root%/}
done
[ -n "$there" ] || skip_all "tests/debian has built for no other Debian"
make_tmp
cat > "$tmp/other" <<EOF
#!/bin/sh
exec "$there/lib64/ld-linux-x86-64.so.2" \\
    --library-path "$there/usr/lib/x86_64-linux-gnu" \\
    "$there/src/build/tests/unit/group.t"
EOF
chmod +x "$tmp/other"
diag "$(cat /etc/debian_version) and $(cat "$there/etc/debian_version")"

# Each start of a host is the other build's.
# shellcheck disable=SC2317 # ok calls it
in_both() { # TEST: its own lines are no tests of this one
	GROUP_OTHER="$tmp/other" "$GOV_BUILD/tests/unit/$1.t" > "$tmp/said" 2>&1 ||
	    { diag "$(grep -A3 '^not ok' "$tmp/said")"; return 1; }
}
for test in group group_chaos; do
	ok "all that $test.t promises holds in a group of both" in_both "$test"
done
done_testing
