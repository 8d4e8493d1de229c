#!/usr/bin/env bash
# A rollout is replicated state: what hosts, writers, watchers and history see, and who steers it.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/rules/rollouts.sh
. "$GOV_SRC/tests/rules/rollouts.sh"
need_mounts
need inotifywait jq python3 setfattr setpriv
patient_up 3
await_rollouts
app=$(on 1 app)
install -d -m 2775 -g 5000 "$app"
mkdir "$tmp/new"
umask 002
tee "$app/a" "$app/b" <<< old > /dev/null
tee "$tmp/new/a" "$tmp/new/b" <<< newer > /dev/null
start() { quiet gov rollout "$app" "$tmp/new" --rings host=h2,host=h3 --manual --detach "$@"; }
steer() { quiet gov rollout "$(on 3 app/a)" "$@"; }
changes() { gov log --json "$app/a" | jq -s length; }

# events HOST: the events on file a so far.  The marker's event comes after all earlier ones.
events() {
	mkdir "$app/marker.$BASHPID"
	wait_for 5 grep -q "marker.$BASHPID" "$tmp/events.$1"
	rmdir "$app/marker.$BASHPID"
	sed -n 's/[, ].*\<a$//p' "$tmp/events.$1" | xargs
}
for i in 1 2; do
	sync_host "$(host $i)"
	: > "$tmp/events.$i" 2> "$tmp/watching.$i"
	inotifywait -m --format '%e %f' -e close_write,create,delete,move "$(on $i app)" \
	    > "$tmp/events.$i" 2> "$tmp/watching.$i" &
	wait_for 5 grep -q established "$tmp/watching.$i"
done
gov watch "$(on 2 app/a)" > "$tmp/followed" 2> "$tmp/following" &
wait_for 5 grep -q watching "$tmp/following"
followed() { [ "$(grep -c CLOSE_WRITE "$tmp/followed")" = "$1" ]; }

# ---- while it is open ----

before="$(stat -c '%i %s %y' "$app/a") $(changes)"
ok "a rollout of two files starts" start
is "$(versions app/a), $(versions app/b)" "old newer old, old newer old" \
    "R6: only the first ring has them"
is "$(stat -c '%F %s' "$(on 2 app/a)")" "regular file 6" "as regular files of the new size"
is "$(field 3 app '[.hosts[].version] | join(" ")')" "old new old" "any host lists the versions"
like "$(gov rollout --status "$app")" "*h2*new*-old*+newer*" "and the diff"
like "$(gov status "$app")" "*rollout * of /config/app/*" "gov status shows the rollout"
like "$(gov health "$app")" "*rollout * of /config/app/*" "so does gov health"
in_top() { gov top --json "$app" | jq -e '.rollouts[0].n_files == 2' > /dev/null; }
ok "and gov top" wait_for 5 in_top
gov backup --mount "$(host 2)" "$tmp/backup.tar" > /dev/null
is "$(tar -xOf "$tmp/backup.tar" --wildcards '*config/app/a' 2> /dev/null)" old \
    "R8: a backup on the canary has the old content"

for write in 'echo x > a' 'echo x >> a' 'sed -i s/e/x/ a' 'truncate -s 0 a' 'rm a' 'mv a c' \
    'ln a c' 'chmod 600 a' 'mv ../app ../moved'; do
	(cd "$(on 2 app)" && quiet bash -c "$write")
	said "*busy*" "R7: '$write' is refused on the canary"
done
like "$(gov why "$(on 2 app/a)")" "*rollout*" "gov why gives the reason"
exits 4 "R7: gov put is refused on another host" quiet gov put "$app/a" <<< hotfix
said "*rollout*" "with the reason"
exits 4 "so is a second rollout" start
mkdir "$tmp/revert" && echo old > "$tmp/revert/a"
exits 4 "R7: and a revert, although the tree still has its content" \
    quiet gov apply "$tmp/revert" "$app"
ok "other files in the directory can change" touch "$app/other" "$tmp/new/other"

cluster restart 2
is "$(versions app/a)" "old newer old" "the canary keeps its version across a reload"
nok "a user who may not write cannot abort" quiet as_user 5003 5003 gov rollout --abort "$app"
nok "or promote" quiet as_user 5003 5003 gov rollout --promote "$app"
quiet gov freeze -m incident "$app"
nok "a freeze prevents promotion" steer --promote
ok "R7: but not a teammate's abort" quiet as_user 5002 5000 gov rollout --abort "$(on 3 app)"
quiet gov thaw "$app"
is "$(versions app/a)" "old old old" "all hosts have the old content"
is "$(stat -c '%i %s %y' "$(on 2 app/a)") $(changes)" "$before" "R8: the file shows no trace"
is "$(events 1), $(events 2)" ", CLOSE_WRITE CLOSE_WRITE" "R6: only the canary had content events"
ok "gov watch reports both" wait_for 5 followed 2
nok "a second abort fails" steer --abort

# ---- to its end ----

n_changes=$(changes)
start --message 'release 2'
ok "it pauses after the first ring" wait_for 5 state_is 1 app paused
ok "it is promoted from another host" steer --promote
is "$(versions app/a)" "old newer newer" "to the second ring"
ok "and promoted again" steer --promote
is "$(versions app/a)" "newer newer newer" "to the hosts in no ring"
is "$(events 1), $(events 2)" "CLOSE_WRITE, CLOSE_WRITE CLOSE_WRITE CLOSE_WRITE" \
    "R6: each host had one more content event"
is "$(stat -c '%s %y' "$(on 2 app/a)")" "$(stat -c '%s %y' "$app/a")" "F7: attributes agree again"
is "$(changes)" $((n_changes + 1)) "R8: history has one change"
like "$(gov log -n 1 "$app/a")" "*release 2*" "with the author's message"

# ---- what cannot be rolled out ----

echo x > "$tmp/new/added"
nok "a rollout cannot create a file" start
said "*existing regular files*" "and says so"
rm "$tmp/new/added"
ok "unchanged content needs no rollout" start
is "$(gov rollout --mount "$(host 1)")" "" "none is open"
exits 2 "an empty ring is a usage error" start --rings host=h2,,all

# ---- the health check ----

echo third > "$tmp/new/a"
exits 1 "a check that hangs rolls the change back" quiet gov rollout "$app" "$tmp/new" \
    --rings host=h2 --wait 1s --health-check 'sleep 600' --check-timeout 1s
said "*timed out after 1 s*" "after its timeout"
is "$(versions app/a)" "newer newer newer" "on all hosts"

# ---- with a timed rollback ----

start --confirm 1h
ok "--finish skips the remaining rings" steer --finish
is "$(versions app/a)" "third third third" "and commits"
echo fourth > "$tmp/new/a"
nok "a file with a pending rollback cannot be rolled out" start
quiet gov confirm --undo "$app"
is "$(versions app/a)" "newer newer newer" "the timed rollback undoes a finished rollout"

ok "all hosts have one digest" wait_for 5 same 1 2 3
done_testing
