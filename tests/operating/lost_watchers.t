#!/usr/bin/env bash
# The notice watches-lost names the programs whose inotify watches ended with an earlier mount.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3 setpriv
patient_up 1
. "$GOV_SRC/tests/operating/lost_watchers.sh"
M=$(host 1) record=$(state 1)/lost-watchers
install "$GOV" "$tmp/gov" && GOV=$tmp/gov
as_user=(setpriv --reuid 4001 --regid 4001 --clear-groups)
log_lines() { grep -c 'lost their inotify watches' "$DIR/1/log"; }
has_logged() { [ "$(log_lines)" = "$1" ]; }
has_run() { [ "$(wc -l < "$tmp/runs")" -ge "$1" ]; }

start_watcher proxy; proxy=$watcher
start_watcher careful; careful=$watcher
start_watcher closing; closing=$watcher
start_watcher $'a\n"\e[2J$(x)\xff' 4001; hostile=$watcher
gov watch "$M/config" > /dev/null 2>&1 {tap_out}>&- {tap_err}>&- &
gov reload --name app "$M/config" -- sh -c "echo >> $tmp/runs" \
    > /dev/null 2>&1 {tap_out}>&- {tap_err}>&- &
wait_for 5 test -s "$tmp/runs"

cluster restart 1 && cluster ready
ok 'a reload records no watcher' test ! -e "$record"
is "$(notice .text)" '' 'and raises no notice'

echo old > "$M/config/file"
exec 3< "$M/config/file"
cd "$M/config" || exit
wait_for 5 has_run 2
exec 4> "$M/locks/job" && flock 4
end_daemon KILL
runs=$(wc -l < "$tmp/runs")
start_daemon 3<&- 4>&-
ok 'a reloader runs again after a crash' wait_for 5 has_run $((runs + 1))
like "$(cat 2>&1 <&3)" '*not connected' 'an old descriptor fails'
like "$(touch other 2>&1)" '*not connected' 'and so does an old working directory'
wait_for 5 flock -n "$M/locks/job" true
save() { echo late > "$M/config/file" && [ "$(< "$M/config/file")" = late ]; }
ok 'a former flock holder can still write by absolute path, as operate.md warns' wait_for 5 save
exec 3<&- 4>&-
cd "$tmp" || exit
ok 'the notice names the watchers, except gov watch and gov reload' \
    wait_for 5 names $proxy $careful $closing $hostile
ok 'the gauge counts them' wait_for 5 gauge_is 4
exits 0 'gov health still succeeds' gov health "$M" > "$tmp/health"
like "$(< "$tmp/health")" "OK*notice: programs lost *\"proxy\" (pid $proxy, uid 0*" \
    'and prints the notice'
ok 'a hostile name stays text' grep -qF "\"a\\012'\\033[2J\$(x)\\377\" (pid $hostile" "$tmp/health"
is "$(stat -c %a "$record")" 600 'only root can read the record'

is "$(notice '.programs[].pid' "${as_user[@]}")" $hostile 'a user sees only their own programs'
like "$(notice .text "${as_user[@]}")" '*) and 3 of other users' 'and the number of the others'
like "$(notice '.text, .remedy' setpriv --reuid 4002 --regid 4002 --clear-groups)" \
    "*changes: 4 of other users"$'\n'"run 'gov health' as root*" 'a bystander sees no name'

ok 'govfsd logs one line' wait_for 5 has_logged 1
ok 'which names the programs' grep -q "inotify watches.*\"proxy\" (pid $proxy" "$DIR/1/log"

kill -USR1 $careful
kill -USR2 $closing
kill $hostile
ok 'a program that watches again, closes its descriptor or ends is dropped' wait_for 5 names $proxy
kill -HUP $careful
cluster restart 1 && cluster ready
ok 'a reload keeps the notice, and does not bring back a dropped program' wait_for 5 names $proxy

start_watcher second; second=$watcher
end_daemon TERM
start_daemon
ok 'a stop adds its watchers to those of the crash' wait_for 5 names $proxy $second
kill $proxy $second
ok 'the notice ends with the last program' wait_for 5 names
ok 'so does the gauge' wait_for 5 gauge_is 0
ok 'and the record' wait_for 5 test ! -e "$record"

start_watcher third; third=$watcher
pid=$(cluster pid 1)
umount -l "$M"
wait_for 10 has_exited "$pid"
read -r boot ticks _ fd < <(grep " $third " "$record")
printf '%s\n' "$boot 0 $careful $fd" "another-boot $ticks $careful $fd" "$boot 1 -1 -1" garbage \
    >> "$record"
start_daemon
ok 'an unmount is recorded; a reused pid, another boot and damage name nobody' \
    wait_for 5 names "$third"
start_watcher fourth
end_daemon KILL
"${daemon_command[0]}" --unmount "${daemon_command[@]:1}"
start_daemon
ok 'govfsd --unmount records the watchers too' wait_for 5 names "$third" "$watcher"
rm "$record"
ok 'deleting the record dismisses the notice' wait_for 5 names
done_testing
