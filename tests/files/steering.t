#!/usr/bin/env bash
# F9, L7, O11: what an operator does over the heads of programs, beside what else goes on.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock jq python3 setfattr setpriv vim
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
chmod 755 "$tmp"
A=$(host 1) B=$(host 2) C=$(host 3) D=$(host 4)
export LC_ALL=C

as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
says() { "${@:2}" 2>&1 | grep -q -- "$1"; }
lockers() { [ "$(grep -c '^held\|^waits' "$A/.gov/locks/locks/$1")" = "$2" ]; }

# ---- frozen ----

mkdir -p "$A/config/app/sub" "$A/config/free"
echo 1 > "$A/config/app/f"
echo 2 > "$A/config/app/f"
echo 1 > "$A/config/free/g"
ln "$A/config/app/f" "$A/config/free/hard"
sync_host "$B"
exec 7>> "$B/config/app/f"
wait_for 5 gov freeze -m 'release night' "$A/config/app" > /dev/null
sync_host "$B" && sync_host "$D"
before=$(gov sync "$A")
cd "$D/config" || exit
for call in 'echo x > app/f' 'echo x > app/sub/new' 'echo x >> free/hard' 'rm app/f' \
    'mkdir app/d' 'rmdir app/sub' 'mv app/f free' 'mv free/g app/f' 'mv app other' \
    'mv ../config ../other' 'ln app/f free/h' 'ln -s f app/l' 'chmod 600 app/f' 'touch app' \
    'setfattr -n user.a -v b app/f' 'truncate -s 0 app/f' 'sed -i s/2/3/ app/f' \
    'echo x | gov put app/f' 'gov restore app/f'; do
	nok "F9: frozen: $call" bash -c "$call" 2> "$tmp/said"
	grep -qi 'read-only\|frozen\|\.\./config' "$tmp/said" || result 1 "it says $(cat "$tmp/said")"
done
cd / || exit
vim -es -u NONE -c 's/2/9/' -c 'w!' -c 'q!' "$B/config/app/f" < /dev/null
nok "F9: nor by a descriptor that was open before" \
    python3 -c 'import os; os.write(7, b"late"); os.fsync(7)' 2> /dev/null
exec 7>&-
is "$(gov sync "$A") $(cat "$A/config/app/f")" "$before 2" "F9: nothing of all that is a change"
nok "an open for writing fails" tee "$C/config/app/f" < /dev/null 2> /dev/null
like "$(gov why "$C/config/app/f")" "*root has frozen /config/app*release night*" \
    "F9: gov why has who and why"
ok "F9: locks go on" flock -n "$B/config/app/f" true
ok "F9: by gov lock, too" gov lock --wait 60 "$B/config/app/f" -- true
ok "F9: and so does all else" cp "$B/config/app/f" "$B/config/free/g"
ok "a file below it isn't thawed alone" says 'parent directory' gov thaw "$A/config/app/f"

cluster kill "$(cluster leader)"
cluster up 4 || bail_out "the cluster doesn't come back"
gov checkpoint --state "$(state 2)" > /dev/null
cluster restart 2
is "$(gov freeze --json --state "$(state 2)" | jq -r '.path + " " + .why')" \
    "config/app release night" "F9: it outlasts leaders and restarts"
gov thaw "$B/config/app" > /dev/null
sync_host "$D"
ok "F9: after gov thaw it can be changed, on any host" cp /etc/passwd "$D/config/app/f"

mkdir "$A/config/one" "$A/config/two"
echo 1 > "$A/config/one/f"
ln "$A/config/one/f" "$A/config/two/f"
gov top --once "$A" > /dev/null
gov freeze -m linked "$A/config/one/f" > /dev/null
like "$(gov freeze --state "$(state 1)")" '*linked*' "it is listed at once, whoever has just looked"
for dir in one two; do
	nok "F9: no name of it moves with its directory: $dir" \
	    mv "$A/config/$dir" "$A/config/$dir.moved" 2> /dev/null
done

mkdir "$A/status/beats"
gov ttl "$A/status/beats" 3s > /dev/null
echo up > "$A/status/beats/a"
gov freeze -m quiet "$A/status/beats" > /dev/null
ok "F9: a heartbeat is refreshed there" touch "$A/status/beats/a"
ok "F9: and ends" wait_for 5 test ! -e "$A/status/beats/a"

began=$(now_ms)
gov freeze --until 3s -m brief "$A/config/app" > /dev/null
ok "F9: with --until it ends by itself" wait_for 5 touch "$B/config/app/again"
ok "F9: and not before" test $(($(now_ms) - began)) -ge 2000
exits 2 "a freeze needs a reason" gov freeze "$A/config/app" 2> /dev/null

install -d -o 65534 "$A/config/his"
nok "who doesn't own it doesn't freeze it" as_nobody gov freeze -m x "$A/config/app" 2> /dev/null
ok "its owner does" as_nobody gov freeze -m mine "$A/config/his" > /dev/null
ok "and thaws it" as_nobody gov thaw "$A/config/his" > /dev/null
gov freeze -m audit "$A/config/his" > /dev/null
nok "but not what root has frozen" as_nobody gov thaw "$A/config/his" 2> /dev/null
like "$(gov log members --state "$(state 1)")" "*nobody(65534) has frozen /config/his: mine*" \
    "the log names who it was"

# ---- broken ----

touch "$A/locks/job"
sync_host "$B" && sync_host "$D"
gov lock "$D/locks/job" -- sleep 600 2> "$tmp/holder" &
holder=$!
wait_for 5 lockers job 1
token=$(sed 's/.*token=//' "$A/.gov/locks/locks/job")
python3 - "$B/locks/job" "$tmp" > "$tmp/second" <<'PY' &
import errno, fcntl, os, sys, time
fd = os.open(sys.argv[1], os.O_RDWR)
fcntl.flock(fd, fcntl.LOCK_EX)
print(int(os.getxattr(fd, 'gov.token')))
while not os.path.exists(sys.argv[2] + '/broken'):
    time.sleep(0.02)
try:
    os.write(fd, b'mine')
    os.fsync(fd)
except OSError as e:
    print(errno.errorcode[e.errno])
PY
second=$!
wait_for 5 lockers job 2
nok "who doesn't own the file breaks nothing" as_nobody gov lock --break "$A/locks/job" 2> /dev/null
ok "L7: gov lock --break" gov lock --break -m hangs "$A/locks/job" > /dev/null
ok "L7: the next one gets it" wait_for 5 test -s "$tmp/second"
ok "L7: with a greater token" test "$(cat "$tmp/second")" -gt "$token"
nok "L7: gov lock ends its command" wait "$holder"
ok "L7: with --token never from who has got it since" \
    says 'granted again' gov lock --break --token "$token" "$A/locks/job"
gov lock --break "$C/locks/job" > /dev/null
sync_host "$B"
touch "$tmp/broken"
wait "$second"
is "$(tail -n 1 "$tmp/second")$(cat "$B/locks/job")" EIO "L7: nothing is written through it"
ok "a lock that is free says so" says 'not locked' gov lock --break "$A/locks/job"

# ---- all hosts ----

echo old > "$A/config/free/g"
sync_host "$D" && cat "$D/config/free/g" > /dev/null
fault 4 replay_hold 1
echo new > "$A/config/free/g"
gov sync --all --within 60s "$A" > /dev/null &
exits 1 "O11: a host that is too slow is a failure" \
    gov sync --all --within 1s "$A" > "$tmp/said" 2>&1
like "$(cat "$tmp/said")" "*h4 is at revision*" "O11: and is named"
ok "O11: gov sync --all with more time still waits" kill -0 $!
fault 4 replay_hold 0
ok "O11: and succeeds" wait $!
is "$(cat "$D/config/free/g")" new "O11: the slow observer shows the change then"
kill -TERM "$(cluster pid 4)"
wait_for 5 grep -q left "$A/nodes/h4/state"
echo newest > "$A/config/free/g"
is "$(gov sync --all --json --within 60s "$A" | jq -c '[.behind, .down]')" '[[],["h4"]]' \
    "O11: one that is stopped is named, and not waited for"
ok "all hosts have the same tree, and it is sound" wait_for 10 same 1 2 3
done_testing
