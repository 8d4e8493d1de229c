#!/usr/bin/env bash
# Hosts that follow an archive, and become the cluster.  With any STORE of archive.sh.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait jq openssl python3 ss strace
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
CLUSTER_CONF="session_ttl_ms = 30000" cluster_up 3
URL=$(url one)
c=$(host 1)/config
echo first > "$c/f"
ships one 1 2 3
archived 1

ok "gov init --follow" new_host 4 --follow "$URL"
new_host 5 --follow "$URL"
m=$(host 4)/config
is "$(cat "$m/f")" first "A5: it shows the tree"
inotifywait -m -e close_write,moved_to --format '%e %f' "$m" > "$tmp/events" 2> "$tmp/watching" &
wait_for 3 grep -q established "$tmp/watching"
GOV_MESSAGE=why sh -c "echo second > '$c/f'; echo new > '$c/g.new'; mv '$c/g.new' '$c/g'"
ok "A5: ... and its changes, within seconds" soon 5000 grep -qs new "$m/g"
ok "A5: ... with their events" wait_for 1 grep -qx 'MOVED_TO g' "$tmp/events"
kill $!
is "$(gov log "$m/f")" "$(gov log "$c/f")" "A5: ... and their history"
like "$( (echo no > "$m/f") 2>&1)" "*Read-only file system" "A5: nothing can be changed there"
like "$(gov why "$m/f")" "*mirror of an archive*gov promote*" "... gov why says why"
like "$(gov invite --state "$(state 4)" 2>&1)" "*mirror of an archive*" "... and so does gov invite"
like "$(gov freeze -m test "$m" 2>&1)" "*mirror of an archive*" "... and any other request"
like "$(gov status --state "$(state 4)")" "ok: h4 is mirror, revision *archive: *" "gov status"
ok "gov health finds all well" gov health --state "$(state 4)" > /dev/null
mkdir "$tmp/daily"
ok "its scheduled backups succeed without a barrier" \
    gov backup --mount "$(host 4)" --keep 1 "$tmp/daily" &> /dev/null
ok "gov top shows it" gov top --once --state "$(state 4)" > /dev/null
mirror_pid=$(cluster pid 4) || bail_out "the mirror does not run"
omits "pid=$mirror_pid," 0 "A5: it has no connection to any host" ss -Htnp

exec {open}< "$m/f"
dd bs=3 count=1 status=none <&$open > /dev/null
cluster restart 4
echo third > "$c/f"
ok "a restart goes on following" wait_for 1 grep -q third "$m/f"
is "$(cat <&$open)" ond "... under programs"
exec {open}<&-

kill "$(cluster pid 5)"
ok "gov fsck finds no damage on a mirror" wait_for 3 gov fsck "$(state 5)" &> /dev/null
rm -r "$(state 5)/store"
cluster start 5 2> /dev/null
ok "one that has lost its store gets the tree anew" wait_for 3 same 1 5
like "$(strace -o /dev/null -P "$tmp/half/key.new" -e inject=write:error=ENOSPC \
    gov init --state "$tmp/half" --follow "$URL" 2>&1)" "*/key: No space*" \
    "a mirror whose making fails at the end"
ok "... is no cluster of its own" test -e "$tmp/half/follows"
mkdir "$tmp/killed"
cp "$tmp/half/follows" "$tmp/killed"
like "$(gov join "$(gov invite --state "$(state 1)" 2> /dev/null)" --state "$tmp/killed" \
    --name killed --listen 127.0.0.1:1 2>&1)" "*unfinished 'gov init --follow'*" \
    "one whose making was killed doesn't join, to be a voter that only follows"
like "$(gov promote -y --state "$(state 1)" 2>&1)" "*is not a mirror*" \
    "only a host that follows is promoted"

# ---- while the old cluster lives ----

cluster kill 3
like "$(echo no | gov promote --state "$(state 4)" 2>&1)" \
    "The archive has revision *will be lost*nothing was changed" "gov promote says what may be missing"
while n=$((${n:-0} + 1)); echo "$n" | dd of="$c/load" status=none; do
	echo "$n" > "$tmp/acked"
done 2> /dev/null &
writer=$!
ok "... and does it" gov promote -y --state "$(state 4)" &> "$tmp/promoted"
ok "A6: the old cluster has stopped by then" wait_for 1 eval "! kill -0 $writer"
cluster start 4
ok "the new one takes writes" wait_for 3 touch "$m/new"
ok "A6: ... and has all that the old one has acknowledged" \
    test "$(cat "$m/load")" -ge "$(cat "$tmp/acked")"
is "$(gov log "$m/f" | grep -c why)" 1 "... with its history"
wait_for 1 alarmed 1 '^fenced'
like "$(gov status --state "$(state 1)")" "readonly: h1 is fenced*h4 was promoted*gov join*" \
    "A6: the old hosts say why"
ok "... with an alarm" wait_for 1 alarmed 2 '^fenced'
is "$(cat "$c/f")" third "... and show what they had"

cluster start 3
is "$(status 3 .role)" fenced "A6: one that comes back knows it before it does anything"
cluster kill 1
cluster start 1
nok "A6: ... and it stays so" touch "$c/f" 2> /dev/null

ok "the other mirror says what has happened" wait_for 1 alarmed 5 'h4 was promoted'
ok "gov promote there" gov promote -y --state "$(state 5)" &> "$tmp/promoted"
cluster start 5
wait_for 3 touch "$(host 5)/config/by5"
ok "... joins the new cluster" wait_for 1 test -e "$m/by5"

printf '[host]\nname = h3\nlisten = 127.0.0.1:%s\n' "$(free_port)" > "$DIR/3/govfs.conf"
gov join "$(gov invite --role observer --state "$(state 4)" 2> /dev/null)" \
    -c "$DIR/3/govfs.conf" --state "$(state 3)" &> /dev/null
cluster start 3
ok "gov join makes a fenced host one of the new cluster" wait_for 3 test -e "$(host 3)/config/by5"

ships one 4
ok "A4: the new cluster doesn't ship to the old prefix" wait_for 3 alarmed 4 'another prefix'
ships two 4
ok "... but to its own" archived 4

# ---- where the archive is lost, too ----

new_host 6 --follow "$(url two)"
mv "$GOV_ARCHIVE_KEY" "$tmp/away.key"
like "$(gov promote -y --state "$(state 6)" 2>&1)" "*cannot fence*--unfenced*" \
    "nobody is promoted without a fence"
ok "... unless that is said" gov promote -y --unfenced --state "$(state 6)" &> "$tmp/promoted"
cluster start 6
ok "... and it takes writes" wait_for 3 touch "$(host 6)/config/by6"
ok "... in the tree that it had" test -e "$(host 6)/config/by5"

done_testing
