#!/usr/bin/env bash
# R4: links that lead where the host belongs, and a file that goes from ring to ring.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait setfattr
patient_up 3
A=$(host 1)/config B=$(host 2)/config C=$(host 3)/config
label() {
	sed -i "/^labels/d; s/^\[host\]/&\nlabels = $2/" "$(cluster conf "$1")"
	cluster restart "$1"
	wait_for 5 grep -qx "$2" "$(host 1)/nodes/h$1/labels"
}
have() { [ "$(cat "$A/$1" "$B/$1" "$C/$1" | xargs)" = "$2" ]; } # FILE, on each host

# ---- links ----

long=a-name-that-is-longer-than-what-it-stands-for
for ring in stable canary $long; do echo "$ring" > "$A/limits.$ring"; done
label 2 ring=canary
ln -s 'limits.@{ring:stable}' "$A/limits"
ok "R4: each host reads a link by its labels" wait_for 5 have limits "stable canary stable"
is "$(getfattr -h --only-values -n gov.target "$B/limits" 2> /dev/null)" 'limits.@{ring:stable}' \
    "gov.target has it as it was made"
inotifywait -m --format '%e %f' -e attrib "$C" > "$tmp/events" 2> "$tmp/watches" &
wait_for 5 grep -q established "$tmp/watches"
gov watch "$C/limits" > "$tmp/followed" 2> "$tmp/watches" &
wait_for 5 grep -q watching "$tmp/watches"
label 3 ring=$long
ok "R4: watchers wake when their host's label changes" wait_for 5 grep -q limits "$tmp/events"
ok "gov watch has it as another file" wait_for 5 grep -q MOVED_TO "$tmp/followed"
is "$(cat "$C/limits") $(stat -c %s "$C/limits")" "$long $((${#long} + 7))" \
    "and find the new target"
# Any mount on the machine has it look, which may be before the event: here none comes.
told_twice() { [ "$(grep -c MOVED_TO "$tmp/followed")" -ge 2 ]; }
mount --bind "$C/limits.stable" "$C/limits.$long"
ok "gov watch says the same of a file that it finds by itself" wait_for 2 told_twice
umount -l "$C/limits.$long"
ln -s '@{upstream}' "$A/git"
is "$(readlink "$A/git")" '@{upstream}' "without a colon it is as it was"

# ---- a rollout ----

mkdir "$A/app"
echo 1 > "$A/app/f.json"
chown 1:2 "$A/app/f.json"
chmod 640 "$A/app/f.json"
setfattr -n gov.check -v '*.json: json' "$A/app"
roll() { gov rollout "$A/app/f.json" - --rings canary,10%,all --wait 1s "${@:2}" <<< "$1"; }
sync_host "$C"
python3 - "$C/app/f.json" "$tmp/end" > "$tmp/read" 2>&1 <<'PY' &
import os, sys, time
seen = ['']
while not os.path.exists(sys.argv[2]):
    with open(sys.argv[1]) as f:
        text = f.read().strip()
    seen += [text] * (text != seen[-1])
    time.sleep(0.001)
print(*seen[1:])
PY
reader=$!

nok "R4: what fails its check goes to no ring" roll '{' 2> "$tmp/said"
like "$(cat "$tmp/said") $(ls -A "$A/app")" "*rejected by validator json* f.json" "and leaves nothing"
exits 2 "a ring without a host is a mistake" roll 2 --rings canray 2> /dev/null
note="gov sync --all $A > /dev/null; cat {$A,$B,$C}/app/f.json | xargs >> $tmp/rings"
ok "a good one goes through" roll 2 --until "bash -c '$note'" > /dev/null
is "$(uniq "$tmp/rings" | xargs -d '\n' printf '%s, ')" "1 2 1, 2 2 1, 2 2 2, " "R4: ring by ring"
is "$(stat -c '%F %a %u:%g' "$A/app/f.json") $(ls -A "$A/app")" "regular file 640 1:2 f.json" \
    "and is the same kind of file"

nok "where the command fails" roll 3 --until '[ "$GOV_RING" = canary ]' > /dev/null 2> "$tmp/said"
like "$(cat "$tmp/said")" "*rolling back at ring 10%*" "that is said"
ok "R4: and all have the old one" wait_for 5 have app/f.json "2 2 2"
touch "$tmp/end"
wait $reader
is "$(cat "$tmp/read")" "1 2" "R4: who read all the time on the last host saw nothing else"

# ---- beside what else happens ----

touch "$tmp/hold"
gov rollout "$A/app/f.json" - --rings canary,all --wait 1s \
    --until "while [ -e $tmp/hold ]; do sleep 0.05; done" <<< 4 > /dev/null &
first=$!
wait_for 5 have app/f.json "2 4 2"
exits 4 "one is at it at a time" gov rollout "$C/app/f.json" --until true 2> /dev/null
kill -KILL $first
wait $first 2> /dev/null
rm "$tmp/hold"
leader=$(cluster leader)
cluster kill "$leader"
cluster start "$leader"
cluster ready 20
asks_again() { gov rollout "$C/app/f.json"; [ $? = 2 ]; }
ok "the command in its plan isn't run on that word" wait_for 2 asks_again
ok "R4: another host goes on with it" wait_for 2 gov rollout "$C/app/f.json" --until true > /dev/null
ok "to its end" wait_for 5 have app/f.json "4 4 4"

gov rollout "$A/app/f.json" - --rings canary,all --wait 1h <<< 5 > /dev/null 2> "$tmp/said" &
first=$!
wait_for 5 have app/f.json "4 5 4"
cluster kill 2
nok "R4: one whose canary dies goes back by itself" wait $first
like "$(cat "$tmp/said")" "*alarm was raised: h2*" "for that alarm"
cluster start 2
ok "on all hosts" wait_for 5 have app/f.json "4 4 4"
done_testing
