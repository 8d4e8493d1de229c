#!/usr/bin/env bash
# The file system of a host's state turns read-only under load, as the kernel does it
# after an error: the others go on, this host shows what it has, and takes part again
# when its disk can be written.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
. "$GOV_SRC/tests/disks.sh"
need_mounts
need_disks

cluster_up 3
states_on_disks 1 2 3
fails() { grep -q "^stale=disk failure" "$(host "$1")/.gov/health"; }
healthy() { [ "$(head -n 1 "$(host "$1")/.gov/health")" = ok ]; }
another_leads() { local l; l=$(cluster leader) && [ "$l" != "$victim" ]; }
# An error on its disk, of which the kernel offers a false one.
turn_read_only() {
	local device
	device=$(findmnt -n -o SOURCE "$(state "$1")") &&
	    echo 1 > "/sys/fs/ext4/${device#/dev/}/trigger_fs_error"
}

victim=$(cluster leader)
other=$((victim % 3 + 1)) third=$(((victim + 1) % 3 + 1))
S=$(state "$victim") M=$(host "$victim")
pid=$(cluster pid "$victim")
echo before > "$M/config/f"
writers_begin 1 2 3
acked_grow 30 || bail_out "no write is accepted"
turn_read_only "$victim" || { writers_end; skip_all "this kernel can't do that"; }
ok "the leader's disk turns read-only: another one leads" wait_for 5 another_leads
ok "the others take writes" acked_grow 30
ok "the host says what is wrong" wait_for 10 fails "$victim"
# The host reports its first error, and ext4 gives EIO to a write that is already under way.
cause="*$S: @(Read-only file system|Input/output error)*"
like "$(cat "$M/.gov/health")" "$cause" "... and where"
like "$(gov status "$M" 2>&1)" "$cause" "... in gov status, too"
like "$(gov status "$M" 2>&1 > /dev/null)" "*TROUBLESHOOTING*" \
    "... which names the page for that"
refused() { echo x | gov put "$M/config/no"; }
nok "... takes no writes" refused 2> /dev/null
like "$(gov why "$M/config/no" 2>&1)" "$cause" "... and gov why says why"
is "$(cat "$M/config/f")" before "... and reads go on"
cluster restart "$victim" 2> /dev/null &
ok "a restart is refused, since the next one could not begin" \
    wait_for 10 grep -q "$S is not writable" "$DIR/$victim/log"
kill $! 2>/dev/null
is "$(cat "$M/config/f")" before "... and reads still go on"
is "$(cluster pid "$victim")" "$pid" "... by the same process"
writers_end

kill "$pid"
gone() { ! kill -0 "$pid"; }
ok "it can be stopped" wait_for 10 gone
disk_anew "$victim"
disk_on "$victim"
cluster start "$victim"
ok "with the disk mounted again it takes part" wait_for 20 healthy "$victim"
ok "... and has caught up" wait_for 20 same 1 2 3
for i in "$victim" "$other" "$third"; do
	ok "O1: it has what host $i was told is durable" has_acked "$i" "$victim"
done
done_testing
