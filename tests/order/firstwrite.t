#!/usr/bin/env bash
# O6: what a service writes that starts right behind govfsd.  No leader is known
# yet, and this host has no session: changes wait for both.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3 setfattr
need_mounts
patient_up 3
H=$(host 1)
export H
mkdir "$H/config/d"
echo old > "$H/config/old"
echo old > "$H/config/moves"
like "$(gov log "$H/config/old")" '*created*' "H2: a new cluster's first changes have their records"

# Host 1 alone, just mounted: there is no majority.
alone() {
	for i in 1 2 3; do
		! cluster pid $i > /dev/null || cluster kill $i
	done
	cluster start 1
}
asleep() { grep -q request_wait "/proc/$1/stack" 2>/dev/null; }

alone
calls=(
	'echo new > "$H/config/new"'
	'echo more >> "$H/config/old"'
	'mkdir -p "$H/config/a/b/c"'
	'touch "$H/status/up"'
	'ln -s old "$H/config/link"'
	'ln "$H/config/old" "$H/config/hard"'
	'mv "$H/config/moves" "$H/config/moved"'
	'rmdir "$H/config/d"'
	'chmod 600 "$H/config/old"'
	'setfattr -n user.x -v y "$H/config/old"'
	'flock "$H/locks/first" true'
	'flock -n "$H/locks/second" true'
	'(set -C; echo $$ > "$H/locks/third")'
)
pids=()
for call in "${calls[@]}"; do
	sh -c "$call" 2> "$tmp/err.${#pids[@]}" &
	pids+=($!)
done
python3 -c 'import os, signal, sys
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
os.mkdir(sys.argv[1])
signal.setitimer(signal.ITIMER_REAL, 0)' "$H/config/signals" &
signals=$!
sleep 1000 > "$H/killed" &
killed=$!
wait_for 5 asleep $killed || diag "the open was not seen waiting"
ok "O6: reading goes on meanwhile" timeout 20 cat "$H/nodes/h1/version" > /dev/null
kill -KILL $killed
ok "O7: who is killed while it waits is gone at once" \
    soon 1000 sh -c "! kill -0 $killed"
for pid in "${pids[@]}" $signals; do
	kill -0 "$pid" || diag "$pid has not waited"
done
cluster start 2
for n in "${!calls[@]}"; do
	ok "O6: the first change waits for a leader: ${calls[n]}" wait "${pids[n]}"
	[ ! -s "$tmp/err.$n" ] || diag "$(cat "$tmp/err.$n")"
done
ok "O5: ... and no signal interrupts it" wait $signals
is "$(cat "$H/config/new" "$H/config/old" "$H/config/link")" "new
old
more
old
more" "O6: they are all made"
nok "O7: but that of the killed" test -e "$H/killed"

# Starts as they come: one of three had no leader yet.
cluster start 3
cluster ready
first_write() {
	local leader
	leader=$(cluster leader)
	cluster kill "$leader"
	cluster start "$leader"
	echo "$leader" > "$(host "$leader")/config/first"
}
ok "O6: the first write after a start succeeds" habit first_write

sed -i 's/^write_timeout_ms.*/write_timeout_ms = 1500/' "$(cluster conf 1)"
alone
begin=$(now_ms)
nok "O6: where there is no majority it is refused" \
    sh -c 'echo x > "$H/config/new"' 2> "$tmp/err"
took=$(($(now_ms) - begin))
like "$(cat "$tmp/err")" "*Read-only file system*" "O6: ... by EROFS"
ok "O6: ... after write_timeout_ms ($took ms)" test $took -ge 500

# Each daemon might hand it on before its own write_timeout_ms have passed.
ends_beside_reloads() { # ERROR COMMAND...
	local end=$((SECONDS + 30))
	: > "$tmp/never"
	"${@:2}" 2> "$tmp/never" &
	until [ -s "$tmp/never" ] || [ "$SECONDS" -gt "$end" ]; do cluster restart 1; done
	grep -q "$1" "$tmp/never"
}
impatient 1
alone
ok "O7: ... also beside one reload after another" \
    ends_beside_reloads 'Read-only file system' mkdir "$H/config/never"
cluster start 2
cluster ready 60 # so that it has a session
cluster kill 2
ok "O7: as is who waits to see all that is committed" \
    ends_beside_reloads 'Input/output error' getfattr -n gov.sync "$H"
cluster start 2
cluster start 3
ok "all hosts end in the same state" wait_for 15 same 1 2 3
done_testing
