#!/usr/bin/env bash
# H6: changes that go back by themselves, beside what else goes on.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait jq setfattr setpriv
unset VISUAL
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
chmod 755 "$tmp"
install -D -t "$tmp/bin" "$GOV" # the build may be where only root gets
A=$(host 1)/config B=$(host 2)/config D=$(host 4)/config
as_nobody() { PATH=$tmp/bin:$PATH setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
has() { [ "$(cat "$1")" = "$2" ]; }
try() { gov put "${@:3}" "$1" <<< "$2" 2> "$tmp/said"; } # PATH TEXT OPTIONS

echo old > "$A/f"
rev=$(wait_for 5 try "$A/f" new --confirm 1h --print-rev)
like "$(cat "$tmp/said")" "*rolled back in 3600 s*gov confirm --rev $rev" \
    "gov put --confirm says what to do"
sync_host "$D"
like "$(gov status "$D")" \
    "*unconfirmed: revision $rev goes back in [56]? min; by root, at /config/f*" \
    "H6: each host counts down"
nok "a second trial of it is refused" try "$B/f" newer --confirm 1h
like "$(cat "$tmp/said")" "*gov confirm*" "with what to do"
nok "another user has none to confirm" as_nobody gov confirm "$A" 2> /dev/null
ok "it is confirmed on another host" gov confirm "$D" > /dev/null
is "$(gov status --json "$D" | jq -c .trials) $(cat "$D/f")" "[] new" "H6: and stays"
for time in 10x 0s 06:00 2y 367d -1h ''; do
	exits 2 "'$time' is no time" try "$A/f" x --confirm "$time"
done

# ---- a directory, where history keeps nothing ----

mkdir -p "$A/app/sub"
setfattr -n gov.keep -v 0 "$A/app"
for name in changed removed shared sub/deep; do echo old > "$A/app/$name"; done
chmod 640 "$A/app/removed"
setfattr -n user.a -v b "$A/app/removed"
ln -s changed "$A/app/link"
cp -a "$A/app" "$tmp/old"
EDITOR='rm -r removed sub; ln -sfn shared link; echo new | tee changed shared sub; :' \
    gov edit --confirm 1h "$D/app" > /dev/null 2>&1
sync_host "$B"
is "$(cd "$B/app" && echo * && cat link sub)" $'changed link shared sub\nnew\nnew' \
    "gov edit --confirm changes all"
echo theirs | tee "$B/app/shared" > "$tmp/old/shared"
inotifywait -m -e close_write --format %f "$B/app" > "$tmp/events" 2> "$tmp/watches" &
wait_for 5 grep -q established "$tmp/watches"
for i in 1 2 3; do gov checkpoint --state "$(state $i)" > /dev/null; cluster restart $i; done
before=$(gov sync "$A")
gov confirm --undo "$A/app" > /dev/null
ok "H6: all is what it was, but for what was changed since" \
    diff -r --no-dereference "$tmp/old" "$A/app"
is "$(stat -c %a "$A/app/removed") $(getfattr --only-values -n user.a "$A/app/removed" \
    2> /dev/null)" "640 b" "with modes and attributes"
is "$(gov log --json "$A/app" | jq -s "map(select(.rev > $before)) | length")" 1 "in one revision"
like "$(gov log -n 1 "$A/app")" "*has taken back*kept: /config/app/shared*" "which names that"
ok "watchers are told" wait_for 5 grep -q changed "$tmp/events"
ok "also of what is there again" wait_for 5 grep -q removed "$tmp/events"

# ---- by itself ----

mkdir "$tmp/more"
echo brought | tee "$tmp/more/changed" > "$tmp/more/added"
ok "gov apply --for changes" gov apply --for 2s "$tmp/more" "$A/app" > /dev/null
ok "H6: and has the old ones back" wait_for 2 diff -r --no-dereference "$tmp/old" "$A/app" \
    > /dev/null
like "$(gov log -n 1 "$A/app")" "*its time is over*" "and the log says why"

leader=$(cluster leader) other=$(host $(($(cluster leader) % 3 + 1)))/config
began=$(now_ms)
rev=$(try "$(host "$leader")/config/f" fatal --confirm 3s --print-rev)
cluster kill "$leader"
sync_host "$other"
ok "H6: it goes back though its host, which led, is gone" wait_for 2 has "$other/f" new
ok "H6: not before its time" test $(($(now_ms) - began)) -ge 3000
nok "who confirms then" gov confirm --rev "$rev" "$other" 2> "$tmp/said"
like "$(cat "$tmp/said")" "*too late*" "is told"
like "$(gov log members --state "$(state 4)")" "*revision $rev was rolled back*" \
    "the cluster's log has it"
cluster start "$leader"
ok "all hosts have the same" wait_for 10 same 1 2 3 4
done_testing
