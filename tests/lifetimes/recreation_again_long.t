#!/usr/bin/env bash
# T8: ephemeral files return after a second outage during their recreation, and in large numbers.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/lifetimes/lib.sh
. "$GOV_SRC/tests/lifetimes/lib.sh"
need_mounts
need setfattr getfattr python3
CLUSTER_CONF='session_ttl_ms = 5000' cluster_up 3
leader=$(cluster leader)
victim=$((leader % 3 + 1))
there=$(host "$leader")/config here=$(host $victim)/config
has_session() { grep -qw "h$victim" "$there/../.gov/sessions"; }
has_no_session() { ! has_session; }
has_files() { [ "$(find "$there/many" -type f | wc -l)" = "$1" ]; }

exec 7> "$here/file"
setfattr -n gov.lifetime -v open /proc/self/fd/7
fault $victim net_drop_out -1
wait_for 15 gone "$there/file"
# The host learns of its new session only when it is cut off again, so the create arrives too late.
fault $victim apply_slices -1
fault $victim net_drop_out 0
wait_for 15 has_session
fault $victim net_drop_out -1
fault $victim apply_slices 0
wait_for 15 has_no_session
fault $victim net_drop_out 0
ok 'T8: a file returns although the session of its first recreation has ended' \
    wait_for 2 has_life "$there/file" open
exec 7>&-

n=2100 # more than half of LIMIT_WINDOW
mkdir "$here/many"
python3 -c 'import os, signal, sys
for i in range(int(sys.argv[2])):
    fd = os.open(f"{sys.argv[1]}/{i}", os.O_CREAT | os.O_WRONLY)
    os.setxattr(fd, "gov.lifetime", b"process")
    os.close(fd)
signal.pause()' "$here/many" $n {tap_out}>&- {tap_err}>&- &
maker=$!
wait_for 60 has_life "$there/many/$((n - 1))" process
fault $victim net_drop_out -1
wait_for 15 has_no_session
wait_for 15 has_files 0
fault $victim net_drop_out 0
ok "T8: $n files return" wait_for 2 has_files $n
kill "$maker"
ok 'T5: and end with their process' wait_for 30 has_files 0
done_testing
