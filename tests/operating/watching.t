#!/usr/bin/env bash
# The snapshot, and what shows it: .gov, gov status, gov top, alarms and their hook.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock inotifywait jq setpriv tmux
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
chmod 755 "$tmp"
A=$(host 1) B=$(host 2) D=$(host 4)
printf '[host]\nlabels = zone=west\n' >> "$(cluster conf 4)"
printf '[alarm]\ncommand = { echo "$GOV_LEVEL +$GOV_RAISED -$GOV_CLEARED"; cat; } >> %s\n' \
    "$tmp/told" >> "$(cluster conf 1)"
cluster restart 4
cluster restart 1

# has HOST FILTER: its snapshot
has() { jq -e "$2" "$(host "$1")/.gov/snapshot" > /dev/null; }
of() { printf '(.hosts[] | select(.host == "%s"))' "$1"; }
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
no_alarms() { [ -z "$(ls "$(host "$1")/.gov/alarms")" ]; }

# ---- the snapshot ----

echo 1 > "$B/config/f"
rev=$(gov sync "$B")
for i in 1 2 3 4; do
	ok "host $i knows of all hosts how far they are" wait_for 5 has $i \
	    "[.hosts[] | select(.up and .replayed >= $rev)] | length == 4"
done
ok "of an observer its zone, and who feeds it" wait_for 5 has 2 \
    "$(of h4) | .zone == \"west\" and .role == \"observer\" and (.feeder | test(\"^h[123]$\"))"
echo 2 > "$D/config/f"
rev=$(gov sync "$D")
ok "what an observer shows is soon known to all" soon 3000 has 1 "$(of h4).replayed >= $rev"
ok "writes are counted by stage" wait_for 5 has 4 \
    '[.stages[] | select(.stage == "request" or .stage == "apply") | .p99_us > 0] | all'
ok "gov status --json has it all" jq -e '(.hosts | length) == 4 and .sessions and .members' \
    <<< "$(gov status --json "$A")" > /dev/null
ok "when all is well .gov/alarms is empty" wait_for 5 no_alarms 1

mkdir -m 700 "$A/locks/secret"
touch "$A/locks/deploy" "$A/locks/secret/plan" "$A/locks/"$'red\e[31m'
sync_host "$B" && sync_host "$D"
for lock in "$D/locks/deploy" "$A/locks/secret/plan" "$A/locks/"$'red\e[31m'; do
	flock --no-fork "$lock" sleep 600 &
done
wait_for 5 grep -q ^held "$A/.gov/locks/locks/deploy"
wait_for 5 has 1 '.n_lockers == 3'
flock --no-fork "$B/locks/deploy" sleep 600 2> /dev/null &
flock --no-fork "$B/locks/"$'red\e[31m' sleep 600 2> /dev/null &
ok "locks, with who holds them and who waits" wait_for 5 has 1 '.n_lockers == 5 and
    (.locks[] | select(.path == "locks/deploy") | .holders[0].host + .waiters[0].host == "h4h2")'
is "$(as_nobody cat "$A/.gov/snapshot" | grep -c 'locks/deploy') $(
    { as_nobody cat "$A/.gov/snapshot"; as_nobody gov top --once "$A"; } | grep -c secret/)" "1 0" \
    "others than root aren't told names that they can't look up"

# ---- gov top ----

gov top --once "$A" > "$tmp/once"
like "$(cat "$tmp/once")" "*OK: 4 of 4 hosts*h4*observer*west*/locks/deploy*1*h4*" "gov top --once"
nok "names are text there" grep -q $'\e' "$tmp/once"

terminal() { tmux -f /dev/null -S "$tmp/tmux" "$@" {tap_out}>&- {tap_err}>&-; }
shows() { terminal capture-pane -p | grep -q -- "$1"; }
lacks() { ! shows "$1"; }
tmux -f /dev/null -S "$tmp/tmux" -D {tap_out}>&- {tap_err}>&- & # a job: it ends with the test
wait_for 5 test -S "$tmp/tmux"
terminal new-session -d -x 80 -y 24 "TERM=vt100 gov top $A; echo \$? > $tmp/ended"
for word in 'OK: 4 of 4' 'h4 *observer' 'REQUEST' '/locks/deploy' 'BUSIEST\|Busiest' 'F1 Help'; do
	ok "in 80x24 without colours: $word" wait_for 5 shows "$word"
done
terminal send-keys 1 / west Enter
ok "a filter leaves what matches" wait_for 5 lacks '^h2 '
ok "and only that" shows '^h4 '
terminal send-keys / Escape
wait_for 5 shows '^h2 '
terminal send-keys 0

# ---- somebody is late ----

inotifywait -qq -e modify -t 120 "$A/.gov/alarms" &
watcher=$!
wait_for 5 grep -q inotify "/proc/$watcher/fdinfo/3"
fault 4 replay_hold 1
touch "$A/config/late"
ok "a host that lags is an alarm on the others" wait_for 10 test -e "$B/.gov/alarms/lagging.h4"
like "$(cat "$B/.gov/alarms/lagging.h4")" "warning: h4 is * s behind: *its kernel*high load*" \
    "with why, and what to do"
ok "who watches the directory is woken" wait "$watcher"
ok "gov top says it" wait_for 5 shows 'WARNING: h4 is .* behind'
like "$(cat "$A/.gov/metrics")" '*govfs_alarm{code="lagging",host="h4",level="warning"} 1*' \
    "and so do the metrics"
ok "the hook is told" wait_for 5 grep -qx 'warning +lagging.h4 -' "$tmp/told"
ok "with the sentence" grep -q 'h4 is .* behind' "$tmp/told"
fault 4 replay_hold 0
rm "$A/config/late" # by which it looks again
ok "and when it is over" wait_for 10 grep -qx 'ok + -lagging.h4' "$tmp/told"

# ---- what takes long ----

head -c 300000 /dev/urandom > "$A/config/large"
mkfifo "$tmp/slowly"
exec {slowly}<> "$tmp/slowly"
gov backup --state "$(state 1)" - > "$tmp/slowly" {slowly}>&- &
backup=$!
ok "a backup that takes long says how far it is" wait_for 10 shows '^backup  *h1'
kill "$backup"
exec {slowly}>&-

# ---- hosts fail ----

cluster restart 1
cluster kill 2
ok "gov top goes on after a restart, and names who is down" wait_for 10 shows '^h2 .*DOWN'
ok "the hook, too" wait_for 10 grep -q '^warning +.*host-down.h2' "$tmp/told"
cluster kill 3
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 2000/' "$(cluster conf 1)"
cluster kill 1
cluster start 1
ok "without a majority it is critical" wait_for 10 grep -q '^critical +.*no-majority.h1' "$tmp/told"
is "$(sed 's/ -.*//' "$tmp/told" | grep -c host-down.h2)" 1 \
    "what it was told before this host's crash isn't raised again"
ok "on the screen" wait_for 5 shows 'CRITICAL: no quorum: h1 reaches 1 of 3'
terminal send-keys q
ok "q ends it" wait_for 5 grep -qx 0 "$tmp/ended"
done_testing
