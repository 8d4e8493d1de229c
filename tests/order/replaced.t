#!/bin/bash
# F6: attributes, set and read by a name whose file another host replaces.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr getfattr
patient_up 2
a=$(host 1)/config b=$(host 2)/config

# late COMMAND...: on host 1, and host 2 doesn't show it yet
late() {
	fault 2 replay_delay_ms 0
	rm -f "$a/f"
	echo old > "$a/f"
	sync_host "$(host 2)"
	stat "$b/f" > /dev/null
	fault 2 replay_delay_ms 300
	(cd "$a" && "$@") || bail_out "this has failed: $*"
}
replace() { echo new > t && mv t f; }
# shellcheck disable=SC2317 # called by ok
py() { python3 -c "import os, sys; f = sys.argv[1]; $1" "$b/f"; }
found() { sync_host "$(host 1)" && "$@" "$a/f"; }

late replace
ok "F6: chmod of a name that was just replaced succeeds" chmod 600 "$b/f"
is "$(found stat -c %a)" 600 "and the new file has that mode"
late replace
ok "so does truncate(2)" py 'os.truncate(f, 2)'
is "$(found cat)" ne "and the new file is cut"
late replace
ok "and utimes(2)" py 'os.utime(f, (5, 5))'
is "$(found stat -c %Y)" 5 "and the new file has that time"
late replace
ok "and setxattr(2)" setfattr -n user.a -v b "$b/f"
is "$(found getfattr --absolute-names --only-values -n user.a)" b "and the new file has that"
ok "the replay was late enough for the kernel to walk again" \
    test "$(metric 2 govfs_estale)" -gt 0
late rm f
like "$(chmod 600 "$b/f" 2>&1)" "*No such file*" "a name that was removed is said to be"

kind() { getfattr --absolute-names -d "$1" | sed -n 2p; }
late setfattr -n user.kind -v old f
sync_host "$(host 2)"
exec {old}< "$b/f"
fault 2 replay_delay_ms 60000
(cd "$a" && echo new > t && setfattr -n user.kind -v new t && mv t f)
wait_for 10 same 1 2
is "$(kind "$b/f")" 'user.kind="old"' "O3: while the old file is shown, so are its attributes"
fault 2 replay_delay_ms 0
sync_host "$(host 2)"
is "$(kind "$b/f")" 'user.kind="new"' "then those of the new one"
is "$(kind "/proc/$$/fd/$old")" 'user.kind="old"' "who has the old one open keeps them"
exec {old}<&-

echo old > "$a/f"
sync_host "$(host 2)"
(cd "$a" && until [ -e "$tmp/enough" ]; do replace; done) {tap_out}>&- {tap_err}>&- &
publisher=$!
ok "F6: none fails beside a host that replaces it all the time" py '
for i in range(150):
    os.chmod(f, 0o644 | i & 1); os.utime(f); os.truncate(f, i); os.setxattr(f, "user.a", b"%d" % i)'
touch "$tmp/enough"
wait "$publisher"
ok "the hosts are equal" wait_for 10 same 1 2
done_testing
