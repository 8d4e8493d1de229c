#!/usr/bin/env bash
# T8: ephemeral files are recreated below a guard and below a validator's rule.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/lifetimes/lib.sh
. "$GOV_SRC/tests/lifetimes/lib.sh"
need_mounts
need setfattr getfattr flock python3
CLUSTER_CONF='session_ttl_ms = 5000' cluster_up 3
leader=$(cluster leader)
victim=$((leader % 3 + 1))
there=$(host "$leader")/config here=$(host $victim)/config log=$DIR/$victim/log
has_no_session() { ! grep -qw "h$victim" "$there/../.gov/sessions"; }
lose_session() {
	fault $victim net_drop_out -1
	wait_for 15 has_no_session
	fault $victim net_drop_out 0
}

mkdir "$here/guarded" "$here/checked"
exec 6> "$here/lock"
flock 6
setfattr -n gov.guard -v /config/lock "$here/guarded"
exec 7> "$here/guarded/file"
setfattr -n gov.lifetime -v open /proc/self/fd/7
lose_session
wait_for 15 grep -q 'cannot recreate' "$log"
nok "a guard's refusal is not logged as a taken name" grep -q 'another file now has' "$log"
flock "$there/lock" setfattr -x gov.guard "$there/guarded"

n=1000 # less than a quarter of LIMIT_WINDOW
python3 -c 'import os, signal, sys
for i in range(int(sys.argv[2])):
    fd = os.open(f"{sys.argv[1]}/{i}", os.O_CREAT | os.O_WRONLY)
    os.setxattr(fd, "gov.lifetime", b"process")
    os.close(fd)
signal.pause()' "$here/checked" $n {tap_out}>&- {tap_err}>&- &
maker=$!
wait_for 60 has_life "$there/checked/$((n - 1))" process
setfattr -n gov.check -v '*.json: json' "$here/checked"
lose_session
ok "T8: $n files return below a rule" wait_for 5 has_life "$there/checked/$((n - 1))" process
is "$(grep -c 'recreated ephemeral file 0 ' "$log")" 1 'T8: without another loss of the session'
ok 'T8: so does the file that the guard had refused' wait_for 2 has_life "$there/guarded/file" open
kill "$maker"
done_testing
