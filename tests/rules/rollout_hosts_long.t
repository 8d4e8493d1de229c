#!/usr/bin/env bash
# Rollouts while hosts join, fall behind, fail and return, and beside quotas, freeze windows,
# ZooKeeper clients and the archive.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/rules/rollouts.sh
. "$GOV_SRC/tests/rules/rollouts.sh"
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
need_mounts
need inotifywait jq openssl python3 setfattr
store_up
patient_up 3
await_rollouts
app=$(on 1 app)
mkdir "$app"
echo old > "$app/f"
start() { quiet gov rollout "$app/f" - --detach "${@:2}" <<< "$1"; }
steer() { quiet gov rollout "$app/f" "$@"; }
reads() { [ "$(cat "$(on "$1" app/f)")" = "$2" ]; }

# ---- a host that learns of it from a checkpoint ----

installs() { grep -c "fetching a checkpoint" "$DIR/3/log"; }
missed_by_3() { # COMMAND...
	local i n
	n=$(installs)
	fault 3 net_drop_in -1 && fault 3 net_drop_out -1 && wait_for 10 touch "$app/tick" &&
	    "$@" || return
	for i in 1 2 3; do
		echo "$i" > "$app/tick" && checkpoints 1 2
	done
	fault 3 net_drop_in 0 && fault 3 net_drop_out 0 && sync_host "$(host 3)" &&
	    [ "$(installs)" -gt "$n" ]
}
sync_host "$(host 3)"
inotifywait -m -e close_write "$(on 3 app/f)" 2> "$tmp/watching" > >(
	while read -r; do cat "$(on 3 app/f)"; done > "$tmp/seen") &
watcher=$!
wait_for 5 grep -q established "$tmp/watching"
saw() { [ "$(xargs < "$tmp/seen")" = "$1" ]; }
ok "a host misses the start" missed_by_3 start newer --rings 100% --manual
ok "R6: its watcher reads the new version" wait_for 5 saw newer
ok "it misses the rollback too" missed_by_3 steer --abort
ok "R6: its watcher reads the old version" wait_for 5 saw "newer old"
is "$(stat -c %s "$(on 3 app/f)")" 4 "which has the old size"
kill $watcher

# ---- hosts that restart and join ----

label 2 canary
start newer --rings canary --manual
cluster kill 2
cluster start 2
is "$(versions app/f)" "old newer old" "a canary that restarts keeps the new version"
cluster add observer > /dev/null
is "$(versions app/f 4)" old "a new host outside the ring has the old version"
sed -i '/^session_ttl_ms/d' "$(cluster conf 4)"
cluster kill 4
cluster start 4
label 4 canary
ok "R6: an observer that enters the ring gets the new one" wait_for 5 reads 4 newer
confirmed() { [ "$(field 1 app '.hosts[3].version')" = new ]; }
ok "and confirms it" wait_for 5 confirmed

ships prod 1 2 3
archived 1
ok "a new cluster starts from the archive" new_host 5 --from "$(url prod)"
is "$(versions app/f 5) $(field 5 app .cause)" "old new_cluster" "without the open rollout"
cluster kill 5

# ---- hosts that fail ----

quiet gov rollout "$app/f" --health-check "touch $tmp/following" &
follower=$!
wait_for 10 test -e "$tmp/following"
cluster kill 4
ok "the leader rolls back when a canary is lost" wait_for 10 state_is 1 app rolled_back
wait "$follower"
said "*h4 is unreachable, and may serve the new version*" "S2: the command names that canary"
is "$(versions app/f) $(field 1 app .cause)" "old old old host_lost" "on all hosts"
nok "R7: a first ring without a live host is refused" start newer --rings host=h4,all --wait 1s
start newer --rings host=h2,host=h4,all --wait 1s
ok "R7: a later one stalls the rollout" wait_for 5 stalled 1 "no host of the ring"
nok "and cannot be promoted" steer --promote
is "$(versions app/f)" "old newer old" "the other hosts keep the old version"

# ---- obstacles ----

setfattr -n gov.freeze -v '00:00 - 24:00' "$app"
cluster start 4
ok "when the host returns, a freeze window holds the rollout" wait_for 5 stalled 1 "freeze window"
is "$(versions app/f 1 4)" "old newer" "at that ring"
setfattr -x gov.freeze "$app"
ok "afterwards the leader finishes it" wait_for 5 state_is 1 app finished

quiet gov quota "$app" --bytes 4K
nok "a change that exceeds a quota does not start" start "$(seq 2000)" --rings canary --manual
start "$(seq 700)" --rings canary --manual
seq 700 > "$app/filler"
nok "nor finish, if the space was used meanwhile" steer --promote
is "$(versions app/f 1) $(wc -l < "$(on 2 app/f)")" "newer 700" "the hosts keep their versions"
rm "$app/filler"
ok "it finishes once there is space" steer --promote

ok "all hosts have one digest" wait_for 5 same 1 2 3 4
done_testing
