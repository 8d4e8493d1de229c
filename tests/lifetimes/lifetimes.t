#!/usr/bin/env bash
# T2-T7, T9, L4: files that live as long as what they stand for, over three hosts.  These checks
# take time; ephemeral.t has the quick ones.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/lifetimes/lib.sh
. "$GOV_SRC/tests/lifetimes/lib.sh"
need_mounts
need setfattr getfattr inotifywait python3
SESSION_TTL=8000 # half of it outlasts an election on a machine that stalls
export CLUSTER_CONF="session_ttl_ms = $SESSION_TTL
write_timeout_ms = 30000"
has_deadlines || CLUSTER_CONF+=$'\nelection_ms = 1000' # a busy machine must not change the leader
cluster_up 3
A=$(host 1) B=$(host 2) C=$(host 3)

# applied I: how many commands host I has applied
applied() { metric "$1" govfs_commands_applied; }
at_rest() { # all hosts have applied what there is
	sync_host "$A" && sync_host "$B" && sync_host "$C" && same 1 2 3
}
watch() { # I DIRECTORY: its events go to $tmp/events.I
	: > "$tmp/watching.$1" # what the last one said is no sign of this one
	inotifywait -m --format '%e %f' "$(host "$1")/$2" > "$tmp/events.$1" \
	    2> "$tmp/watching.$1" &
	watchers="$watchers $!"
	wait_for 5 grep -q established "$tmp/watching.$1"
}
unwatch() {
	# shellcheck disable=SC2086
	kill $watchers
	watchers=
}
# leaders: how many there were; each new one may add one ttl to what expires
leaders() { grep -ho 'is the leader, term [0-9]*' "$DIR"/*/log | sort -u | wc -l; }
watchers=
# counted I EVENT [NAME]: how often
counted() { grep -c "^$2 ${3:-}" "$tmp/events.$1"; }
told() { [ "$(counted "$@")" -gt 0 ]; }

# ---- what a new tree says ----
echo x > "$A/config/f"
is "$(life "$A/status")" ttl=10s "T2: status/ gives ttl=10s"
mkdir "$A/status/t2" "$A/status/t6" "$A/status/app"
is "$(life "$A/status/t2")" ttl=10s "T2: ... which directories inherit"
is "$(gov ttl "$A/status/t2" 8s)" ttl=8s "T2: gov ttl sets it"
is "$(gov ttl "$A/status/t2")" ttl=8s "T2: ... and shows it"
exits 2 "T2: gov ttl refuses nonsense" gov ttl "$A/status/t2" soon 2>/dev/null
gov ttl "$A/status/t6" 5s > /dev/null
wait_for 2 at_rest

# ---- T2: expiry, measured ----
for i in 1 2 3; do watch $i status/t2; done
files=200
has_deadlines || files=20 # a busy machine cannot refresh more of them within their ttl
run_actors lifetimes/lifetimes.py expiry $files 8
all_deleted() { [ "$(counted "$1" DELETE)" -ge $files ]; }
for i in 1 2 3; do
	wait_for 2 all_deleted $i
	is "$(counted $i DELETE)" $files "T2: one DELETE per file on host $i"
	is "$(counted $i CREATE)" $files "T2: one CREATE per file on host $i"
done
is "$(counted 2 MODIFY) $(counted 2 ATTRIB) $(counted 3 MODIFY) $(
    counted 3 ATTRIB)" "$(counted 3 MODIFY) 0 $(counted 3 MODIFY) 0" \
    "T6: the other hosts are told of no refresh"
unwatch

# ---- T6: a refresh costs nothing ----
echo same > "$A/status/t6/g"
wait_for 2 shows "$B/status/t6/g" same
is "$(life "$B/status/t6/g")" ttl=5s "T2: files inherit the ttl"
gov ttl "$A/status/t6/g" 1h > /dev/null # it must not expire while the checks wait
wait_for 2 at_rest
watch 2 status/t6
counts() { # N: but for so many changes
	echo "$(($(rev 1) - $1)) $(($(applied 1) - $1)) $(($(applied 2) - $1))" \
	    "$(($(applied 3) - $1))"
}
refreshes() { # without a commit
	local before was
	wait_for 2 at_rest
	before=$(counts 0)
	for _ in 1 2 3; do
		was=$(metrics govfs_refreshes)
		touch "$A/status/t6/g"
		touch -d '2020-01-01' "$C/status/t6/g"
		echo same > "$A/status/t6/g"
		echo same > "$C/status/t6/g"
		# One of each host.
		wait_for 2 metrics_reach govfs_refreshes $((was + 2))
	done
	# The next change comes after what the leader made of them.
	mkdir "$(mktemp -u "$A/config/next.XXXXXX")"
	wait_for 2 at_rest && [ "$(counts 1)" = "$before" ]
}
ok "T6: touch, utimens and equal rewrites: no revision, no log entry" refreshes
echo x > "$A/status/t6/next"
wait_for 2 told 2 CREATE next
is "$(matching -vE '^(OPEN|ACCESS|CLOSE_NOWRITE)| next$' "$tmp/events.2")" "" \
    "T6: ... and no event on a host that doesn't write"
was=$(rev 1)
echo other > "$A/status/t6/g"
is "$(rev 1)" $((was + 1)) "T2: a changed rewrite is one revision"
ok "T2: ... which the others see" wait_for 2 shows "$C/status/t6/g" other
unwatch
run_actors lifetimes/lifetimes.py fresh 5

# ---- T4: a creator that is killed ----
mkdir "$A/status/t4"
setfattr -n gov.lifetime -v open "$A/status/t4"
wait_for 2 has_life "$B/status/t4" open
# Its maker is killed while the answer can't come through.
orphan() {
	local leader victim pid made=1
	rm -f "$tmp/go" "$tmp/go.ready"
	leader=$(cluster leader)
	victim=$((leader % 3 + 1))
	python3 -c 'import os, sys, time
open(sys.argv[2] + ".ready", "w")
while not os.path.exists(sys.argv[2]):
    time.sleep(0.02)
os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)' \
		"$(host $victim)/status/t4/orphan" "$tmp/go" \
		{tap_out}>&- {tap_err}>&- 2> /dev/null &
	pid=$!
	disown
	wait_for 5 test -e "$tmp/go.ready"
	# The create passes its read barrier (F14), but its host cannot apply the result.
	sync_host "$(host $victim)"
	fault $victim wal_sync_hold 1
	: > "$tmp/go"
	wait_for 5 there "$(host "$leader")/status/t4/orphan" && made=0
	kill -9 $pid || made=1
	wait_for 5 ended $pid
	fault $victim wal_sync_hold 0
	return $made
}
ok "T4: a file is made by one who is not told any more" orphan
ok "T4: ... and does not outlive him" \
    soon 1000 gone_everywhere status/t4/orphan
cluster ready

# F2: what a killed writer has not finished is never seen.
watch 3 config
python3 -c 'import os, sys, time
fd = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)
os.setxattr(fd, "gov.lifetime", b"open")
os.write(fd, b"half")
open(sys.argv[2], "w")
time.sleep(100)' "$A/config/half" "$tmp/half" {tap_out}>&- {tap_err}>&- &
half=$!
disown
wait_for 5 test -e "$tmp/half"
wait_for 2 there "$C/config/half"
kill -9 $half
ok "T4: the file of a killed writer goes" wait_for 2 gone "$C/config/half"
wait_for 2 told 3 DELETE half
is "$(counted 3 MODIFY half)" 0 "F2: ... and half of it was never seen"
unwatch

# ---- T5: as long as the process ----
# More than there may be requests under way.
run_actors lifetimes/lifetimes.py crowd 5000
for signal in KILL TERM SEGV; do
	process "$A/config/proc"
	ok "T5: the others see it" wait_for 2 shows "$B/config/proc" here
	afterwards
	ok "T5: it stays when the descriptor is closed" there "$B/config/proc"
	kill -$signal $process
	ok "T5: it goes with the process (SIG$signal)" \
	    soon 500 gone "$B/config/proc"
done
bash -c 'exec 8> "$1"
	setfattr -n gov.lifetime -v process /proc/self/fd/8
	exec 8>&-
	: > "$3"
	until [ -e "$2" ]; do sleep 0.05; done' - "$A/config/sh" "$tmp/end" \
	"$tmp/set" {tap_out}>&- &
wait_for 5 test -e "$tmp/set"
afterwards
ok "T5: setfattr speaks for the process that made the file" \
    there "$B/config/sh"
: > "$tmp/end"
wait
ok "T5: ... and it goes with that" wait_for 1 gone "$B/config/sh"

# ---- T3, L4: with the host's session ----
leader=$(cluster leader)
victim=$((leader % 3 + 1)) other=$(((leader + 1) % 3 + 1))
V=$(host $victim) O=$(host $other)
mkdir "$V/locks/dir"
echo data > "$V/config/target"
python3 -c 'import os, sys; os.open(sys.argv[1], os.O_CREAT | os.O_EXCL)' \
    "$V/locks/excl"
ln "$V/config/target" "$V/locks/link"
ln -s nowhere "$V/locks/symlink"
: > "$V/locks/plain"
mkdir "$V/locks/full" && echo x > "$V/locks/full/f"
is "$(life "$V/locks/excl") $(life "$V/locks/dir") $(life "$V/locks/plain")" \
    "session session forever" "T3: what is a lock has lifetime session"
is "$(xattr "$V/locks/excl" owner)" "h$victim" "T3: gov.owner tells the host"
wait_for 2 there "$O/locks/full/f"
terms=$(leaders) at=$(pace_ms) lease=$(($(now_ms) + $(lease_ms $victim)))
cluster kill $victim
all_there() {
	there "$O/locks/dir" && there "$O/locks/excl" &&
	    there "$O/locks/link" && there "$O/locks/symlink"
}
all_gone() {
	gone "$O/locks/dir" && gone "$O/locks/excl" &&
	    gone "$O/locks/link" && gone "$O/locks/symlink"
}
one_gone() { ! all_there; }
wait_for 10 one_gone
first=$(now_ms)
ok "T3 L4: they go when the dead host's session has expired" \
    wait_for 1 all_gone
took=$(($(pace_ms) - at))
diag "session ttl $SESSION_TTL ms: they went $took ms after the kill"
ok "T3 L4: not before" test "$first" -ge "$lease"
! has_deadlines || ok "T3 L4: ... and soon after" test "$took" -le \
    $((SESSION_TTL * (1 + $(leaders) - terms) + 1500))
ok "T3: plain files stay" there "$O/locks/plain"
ok "T3: what a link pointed to stays" shows "$O/config/target" data
ok "T3: a directory stays while there is something in it" \
    there "$O/locks/full/f"
rm "$O/locks/full/f"
ok "T3: ... and goes with the last of it" wait_for 1 gone "$O/locks/full"
echo x > "$O/status/t6/old"
gov ttl "$O/status/t6/old" 1h > /dev/null
written=$(date -r "$O/status/t6/old" +%s)
next_second() { [ "$(date +%s)" -gt "$written" ]; }
wait_for 2 next_second # which tells the refresh from the writing
touch "$O/status/t6/old"
same_time() { # MOUNTPOINT: as where it was touched
	[ "$(stat -c %Y "$1/status/t6/old")" = "$(
	    stat -c %Y "$O/status/t6/old")" ]
}
wait_for 2 same_time "$(host "$leader")"
cluster start $victim
cluster ready
ok "T6: a host that starts learns when files were refreshed" \
    wait_for 2 same_time "$V"

# ---- T7: a change of leader, a stalled leader ----
cluster ready
mkdir "$A/status/t7"
gov ttl "$A/status/t7" 3500ms > /dev/null
run_actors lifetimes/lifetimes.py present stopped
run_actors lifetimes/lifetimes.py present killed
ok "T7: unrefreshed, it goes" wait_for 5 gone_everywhere status/t7/f

# ---- heartbeat by touch ----
ok "gov ttl 3s DIRECTORY" gov ttl 3s "$A/status/app" > /dev/null
for i in 1 2 3; do watch $i status/app; done
while :; do
	now_ms > "$tmp/touched"
	touch "$A/status/app/web-1"
	sleep 0.5
done &
toucher=$!
wait_for 2 there "$B/status/app/web-1"
unchanged() {
	local before
	gov sync "$B" > /dev/null
	before=$(cat "$B/.gov/version")
	sleep 4 # longer than the ttl
	[ "$(cat "$B/.gov/version")" = "$before" ]
}
ok "T6: touches make no revision" unchanged
kill $toucher
wait $toucher 2>/dev/null
terms=$(leaders) at=$(pace_ms)
wait_for 5 gone_everywhere status/app/web-1
took=$(($(pace_ms) - at))
! has_deadlines || ok "T2: it goes when the touches end, 4.5 s after the last" \
    test $took -le $((4700 + 3000 * ($(leaders) - terms)))
ok "T2: ... not before 3 s are over" \
    test $(($(now_ms) - $(cat "$tmp/touched"))) -ge 3000
echo x > "$A/status/app/next"
for i in 1 2 3; do
	wait_for 2 told $i CREATE next
	is "$(counted $i CREATE web-1) $(counted $i DELETE web-1)" "1 1" \
	    "one CREATE and one DELETE on host $i"
done
unwatch

# ---- presence by an open descriptor ----
mkdir "$A/status/proxy"
wait_for 2 there "$B/status/proxy"
listed() { [ "$(find "$B/status/proxy" -type f | wc -l)" = "$1" ]; }
bash -c 'exec 8> "$1/status/proxy/$(cat /proc/sys/kernel/random/uuid)"
	setfattr -n gov.lifetime -v open /proc/self/fd/8
	echo "{\"port\":3307}" >&8
	while :; do read -rt 100 <> <(:); done' - "$A" {tap_out}>&- {tap_err}>&- &
presence=$!
disown
ok "the others see who is present" wait_for 2 listed 1
kill -9 $presence
ok "T4: ... and who is not, 0.2 s after kill -9" soon 200 listed 0
ok "F7: the hosts agree at the end" wait_for 5 same 1 2 3

# ---- T9: a lifetime belongs to the place ----
mkdir "$A/t9"
setfattr -n gov.lifetime -v ttl=1s "$A/t9"
echo keep > "$A/t9/x"
mv "$A/t9/x" "$A/config/t9.x"
echo up > "$A/config/t9.y"
mv "$A/config/t9.y" "$A/t9/y"
ok "T9: a file that is moved there expires" wait_for 5 gone_everywhere t9/y
ok "T9: ... and one that was moved away stays" shows "$B/config/t9.x" keep
mkdir "$A/t9.hour" "$A/t9.minutes"
setfattr -n gov.lifetime -v ttl=1h "$A/t9.hour"
setfattr -n gov.lifetime -v ttl=20m "$A/t9.minutes"
echo first > "$A/t9.hour/f"
echo second > "$A/t9.minutes/f"
python3 - "$A/t9.hour/f" "$A/t9.minutes/f" <<'PY'
import ctypes, os, sys
AT_FDCWD, RENAME_EXCHANGE = -100, 2
a, b = map(os.fsencode, sys.argv[1:])
assert ctypes.CDLL(None).renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE) == 0
PY
sync_host "$B"
is "$(for f in "$B"/t9.{hour,minutes}/f; do echo "$(< "$f") $(life "$f")"; done)" \
    $'second ttl=3600s\nfirst ttl=1200s' \
    "T9: RENAME_EXCHANGE gives both files the lifetime of their new directory"
touch -d 2020-01-01 "$A/t9"
is "$(date -r "$A/t9" +%Y)" 2020 "a directory there has the times that it is given"

# ---- a daemon that is stopped, with files that stand for something ----
process "$C/config/proc"
exec 7> "$C/status/t4/stays"
mkdir "$C/locks/mine"
wait_for 2 shows "$A/config/proc" here
wait_for 2 there "$A/locks/mine"
pid=$(cluster pid 3)
expired() {
	echo "$(metric 1 govfs_sessions_expired)" \
	    "$(metric 2 govfs_sessions_expired)"
}
before=$(expired)
kill -TERM "$pid"
ok "T3: a daemon stops though it watches a process" wait_for 5 ended "$pid"
ok "T3: ... and its files go at once" wait_for 1 gone "$A/locks/mine"
ok "T5: ... a process's, too" wait_for 1 gone "$A/config/proc"
ok "T4: ... and an open one" wait_for 1 gone "$A/status/t4/stays"
is "$(expired)" "$before" "T3: ... without a session that expired"
exec 7>&-
kill -9 $process
cluster down

# ---- one host alone ----
DIR=$tmp/one
cluster up 1
A=$(host 1)
mkdir "$A/status/t4"
setfattr -n gov.lifetime -v open "$A/status/t4"
exec 7> "$A/status/t4/f"
ok "T4: one host: there while it is open" there "$A/status/t4/f"
exec 7>&-
ok "T4: one host: gone when it is closed" soon 500 gone "$A/status/t4/f"
process "$A/config/proc"
wait_for 2 shows "$A/config/proc" here
kill -9 $process
ok "T5: one host: it goes with its process" soon 500 gone "$A/config/proc"
gov ttl "$A/status" 3s > /dev/null
echo x > "$A/status/f"
was=$(rev 1)
for _ in 1 2 3 4; do # for longer than the ttl
	sleep 1
	at=$(now_ms)
	touch "$A/status/f"
done
is "$(rev 1)" "$was" "T6: one host: a refresh is no revision"
ok "T2: one host: it goes after its ttl, at most 1.5 s late" \
    soon 4550 gone "$A/status/f"
took=$(($(now_ms) - at))
ok "T2: ... and not before ($took ms)" test "$took" -ge 3000
done_testing
