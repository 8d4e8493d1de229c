#!/usr/bin/env bash
# Locks that were taken under 0.6.0, through reloads to this release and back.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
need_release cb6f47e2
make_tmp
new=$GOVFSD
# A reload starts the program that has the daemon's path by then.
install_daemon() { cp "$1" "$tmp/govfsd.new" && mv "$tmp/govfsd.new" "$tmp/govfsd"; }
reload_to() { install_daemon "$1" && cluster restart "$2" && cmp "$1" "/proc/$(cluster pid "$2")/exe"; }
install_daemon "$release/govfsd"
GOVFSD=$tmp/govfsd
GOV=$release/gov patient_up 3
OLD=$(host 1) NEW=$(host 2)

mkfifo "$tmp/go"
flock "$OLD/locks/job" sh -c 'cat "$0/go"; echo former | gov put "$1"; echo $? > "$0/status"' \
    "$tmp" "$OLD/config/f" 2> /dev/null &
for name in early late; do
	gov lock "$OLD/locks/$name" -- sleep 3000 2> /dev/null &
	holders+=($!)
done
for name in job early late; do wait_for 10 grep -q ^held "$NEW/.gov/locks/locks/$name"; done

# This write stays uncommitted through the reloads.
mkfifo "$tmp/close"
python3 -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
os.write(fd, b"written")
open(sys.argv[2] + "/written", "w").close()
open(sys.argv[2] + "/close").read()
os.close(fd)' "$OLD/config/pending" "$tmp" &
writer=$!
wait_for 10 test -e "$tmp/written"

# 0.6.0 ends the state that it hands over with the path of the read-only mount.
view=$tmp/view/gov
mkdir -p "$view" && sed -i "/^\[host\]/a readonly_mountpoint = $view" "$(cluster conf 1)"
reload_to "$release/govfsd" 1
ok 'a host is upgraded' reload_to "$new" 1
ok 'its read-only mount answers' test -d "$view/config"
sed -i /^readonly_mountpoint/d "$(cluster conf 1)"
ok 'the host is downgraded' reload_to "$release/govfsd" 1
nok 'and ends the read-only mount that it no longer has' mountpoint -q "$view"
umount -l "$view" 2> /dev/null
: > "$tmp/close" && wait $writer
is "$? $(cat "$OLD/config/pending")" '0 written' 'O9: an uncommitted write survives both'
sed -i 's/^session_ttl_ms = .*/session_ttl_ms = 600000/' "$(cluster conf 1)"
ok 'and upgraded with a longer TTL' reload_to "$new" 1
ok 'another host is upgraded' reload_to "$new" 2
cluster ready 60
nok 'the locks stay' flock -n "$NEW/locks/job" true
ok "L4: below level 15, the lease stays within the session's TTL" test "$(lease_ms 1)" -le 30000
ok 'the log says when the new TTL applies' grep -q 'session_ttl_ms.*upgraded' "$DIR/1/log"
ok 'L7: below level 15, a break succeeds' gov lock --break "$NEW/locks/early"
ok 'L7: and frees the lock at once' flock -n "$NEW/locks/early" true
nok 'L7: its command ends' wait "${holders[0]}"

# The lockers of host 3: one without a child, one that has exited, and a paused gov lock.
flock -F "$(host 3)/locks/plain" sleep 3000 &
plain=($!)
(exec 9> "$(host 3)/locks/shell" && flock 9 && exec sleep 3000) &
plain+=($!)
"$release/gov" lock "$(host 3)/locks/paused" -- sh -c 'echo $PPID > "$0"; exec sleep 3000' \
    "$tmp/guard" 2> /dev/null &
for name in plain shell; do wait_for 10 grep -q ^held "$NEW/.gov/locks/locks/$name"; done
wait_for 10 test -s "$tmp/guard"
kill -STOP "$(< "$tmp/guard")"
ok 'the last host is upgraded' reload_to "$new" 3
daemon=$(cluster pid 3)
kill "$daemon"
wait_for 10 eval '! grep -qs "^State:.[^Z]" "/proc/$daemon/status"'
cluster start 3
ok 'L1: a start waits for a paused gov lock from before the upgrade, and only for that' \
    wait_for 10 grep -q 'still counts on a lock.*until you end' "$DIR/3/log"
kill -CONT "$(< "$tmp/guard")"
ok 'then the host accepts changes' wait_for 10 gov put "$(host 3)/config/g" <<< 1
kill "${plain[@]}"
cluster ready 60
has_long_lease() { [ "$(lease_ms 1)" -gt 300000 ]; }
ok 'L4: the new TTL applies with level 15' wait_for 20 has_long_lease
ok 'the previous gov can break a lock' "$release/gov" lock --break "$NEW/locks/late"
nok 'L7: whose command ends' wait "${holders[1]}"

gov lock --break --force "$NEW/locks/job"
flock "$NEW/locks/job" gov put "$NEW/config/f" <<< successor
sync_host "$OLD"
: > "$tmp/go"
wait_for 10 test -s "$tmp/status"
is "$(< "$tmp/status") $(< "$OLD/config/f")" '4 successor' 'L9: a holder from before the upgrade is fenced'
done_testing
