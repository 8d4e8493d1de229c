#!/usr/bin/env bash
# T1, T4, T7, T8: permanent and ephemeral files, through a partition and a stalled leader.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/lifetimes/lib.sh
. "$GOV_SRC/tests/lifetimes/lib.sh"
need_mounts
need setfattr getfattr python3
# On the partitioned host, closing an inherited descriptor waits for write_timeout_ms.
CLUSTER_CONF="session_ttl_ms = 4000" cluster_up 3
A=$(host 1) B=$(host 2) C=$(host 3)
mkdir "$A/status/t4" "$A/status/t7" "$A/status/long"
setfattr -n gov.lifetime -v ttl=3s "$A/status/t7"
setfattr -n gov.lifetime -v ttl=1h "$A/status/long"
setfattr -n gov.lifetime -v open "$A/status/t4"
echo x > "$A/config/f"
echo data > "$A/config/target"
sync_host "$B" && sync_host "$C"
is "$(life "$A/config/f")" forever "T1: files live for ever by default"

# ---- T4: as long as it is open ----
exec 7> "$A/status/t4/empty"
ok "T4: in an \`open' directory a file is there as soon as it is opened" \
    soon 500 test -e "$B/status/t4/empty"
exec 7>&-
ok "T4: ... and goes when it is closed" wait_for 1 gone "$B/status/t4/empty"

rm -f "$tmp/child"
holder "$A/config/held"
wait_for 5 test -s "$tmp/child"
ok "T4: the others see it with its content" \
    wait_for 2 shows "$B/config/held" content
is "$(life "$B/config/held")" open "T4: ... and its lifetime"
is "$(xattr "$B/config/held" owner)" h1 "T4: gov.owner tells the host"
nok "T4: another host may not write it" \
    cp "$B/config/f" "$B/config/held" 2> "$tmp/err"
like "$(cat "$tmp/err")" "*not permitted*" "T4: ... EPERM"
nok "T4: ... nor rename over it" \
    python3 -c 'import os, sys; os.rename(*sys.argv[1:])' \
    "$B/config/f" "$B/config/held" 2>/dev/null
nok "T4: ... nor take it over" \
    setfattr -n gov.lifetime -v open "$B/config/held" 2> "$tmp/err"
is "$(xattr "$B/config/held" owner)" h1 "T4: ... it is its host's"
kill -9 $holder
wait_for 5 ended $holder
afterwards
ok "T4: it lives while a child has the descriptor" there "$B/config/held"
kill -9 "$(cat "$tmp/child")"
ok "T4: gone 0.5 s after kill -9 of the last holder" \
    soon 500 gone "$B/config/held"
python3 - "$A/config/dup" "$tmp/go" <<'PY' &
import os, sys, time
fd = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)
os.setxattr(fd, 'gov.lifetime', b'open')
os.dup(fd)
os.close(fd)
open(sys.argv[2] + '.closed', 'w')
while not os.path.exists(sys.argv[2]):
    time.sleep(0.02)
PY
wait_for 5 test -e "$tmp/go.closed"
afterwards
ok "T4: ... while a dup of the descriptor is open" there "$B/config/dup"
: > "$tmp/go"
ok "T4: ... and not longer" wait_for 1 gone "$B/config/dup"
wait

# ---- T8: cut off, and back ----
cut() { # I: nothing comes through any more
	fault "$1" net_drop_in -1 && fault "$1" net_drop_out -1
}
heal() { fault "$1" net_drop_in 0 && fault "$1" net_drop_out 0; }
leader=$(cluster leader)
victim=$((leader % 3 + 1)) other=$(((leader + 1) % 3 + 1))
V=$(host $victim) O=$(host $other)
rm -f "$tmp/child"
mkdir -p "$V/status/proxy"
holder "$V/status/proxy/one"
wait_for 5 test -s "$tmp/child"
process "$V/config/proc"
exec 7> "$V/status/t4/seven" 6> "$V/status/t4/six" 5> "$V/status/t4/five"
echo seven >&7
echo six >&6
rm "$V/status/t4/six"
echo five >&5
mv "$V/status/t4/five" "$V/status/t4/moved"
exec 4> "$V/status/t4/four"
touch "$V/status/long/mine"
wait_for 2 shows "$O/status/proxy/one" content
wait_for 2 shows "$O/config/proc" here
wait_for 2 shows "$O/status/t4/seven" seven
wait_for 2 shows "$O/status/t4/moved" five
cut $victim
ok "T8: cut off, its files vanish elsewhere" \
    wait_for 8 gone "$O/status/proxy/one"
ok "T8: ... all of them" wait_for 1 gone "$O/config/proc"
refused() { ! touch "$V/status/long/mine" 2> "$tmp/err"; }
ok "T6: once the session is lost, a refresh is refused" wait_for 4 refused
like "$(cat "$tmp/err")" "*Read-only file system*" "T6: ... EROFS"
ln "$O/config/target" "$O/status/t4/four"
heal $victim
ok "T8: an open file comes back by itself, with its content" \
    wait_for 10 shows "$O/status/proxy/one" content
wait_for 2 has_life "$O/status/proxy/one" open
is "$(life "$O/status/proxy/one") $(xattr "$O/status/proxy/one" owner)" \
    "open h$victim" "T8: ... its lifetime and its owner"
ok "T8: so does one of a process" wait_for 2 shows "$O/config/proc" here
ok "T8: ... and one of an \`open' directory" \
    wait_for 2 shows "$O/status/t4/seven" seven
ok "T8: the host itself sees it" wait_for 2 shows "$V/status/t4/seven" seven
ok "T8: ... one that was renamed meanwhile, by its new name" \
    wait_for 2 shows "$O/status/t4/moved" five
nok "T8: ... and not by the old one" there "$O/status/t4/five"
nok "T8: ... but none that had been removed" there "$O/status/t4/six"
ok "T8: ... and none whose name is another's now" \
    shows "$O/status/t4/four" data
echo eight >&7
ok "T8: what is written through the descriptor goes there" \
    wait_for 2 grep -q eight "$O/status/t4/seven"
exec 7>&- 6>&- 5>&- 4>&-
ok "T4: a file that came back goes when it is closed" \
    wait_for 1 gone "$O/status/t4/seven"
kill -9 $process
ok "T5: ... or its process dies" wait_for 1 gone "$O/config/proc"
kill -9 $holder "$(cat "$tmp/child")"
ok "T4: ... or its last holder" wait_for 1 gone "$O/status/proxy/one"

# ---- T7: a leader that stalls for longer than a session and a TTL ----
cluster ready
leader=$(cluster leader)
V=$(host $((leader % 3 + 1))) O=$(host $(((leader + 1) % 3 + 1)))
exec 7> "$V/status/t4/open"
echo x > "$V/status/t7/touched"
echo x > "$V/status/t7/clock"
setfattr -n gov.lifetime -v ttl=4500ms "$V/status/t7/clock"
sync_host "$O"
inodes() { stat -c %i "$O/status/t4/open" "$O/status/t7/touched"; }
before=$(inodes) pid=$(cluster pid "$leader")
kill -STOP "$pid"
touched_until_gone() { touch -c "$V/status/t7/touched" && gone "$O/status/t7/clock"; }
ok "T7: the next leader expires a file that nobody refreshes" wait_for 10 touched_until_gone
kill -CONT "$pid"
sync_host "$(host "$leader")" && sync_host "$O"
is "$(inodes)" "$before" "T7: neither leader ends a session or a TTL that is renewed"
exec 7>&-
ok "T1: a permanent file outlives all that" shows "$O/config/f" x
done_testing
