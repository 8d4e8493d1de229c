#!/usr/bin/env bash
# R2, R3: changes wait for others' yes, and for their time; or the glass is broken.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait jq setfattr setpriv
unset VISUAL
patient_up 3
chmod 755 "$tmp"
install -D -t "$tmp/bin" "$GOV" # the build may be where only root gets
install -d -m 1777 "$tmp/all"
A=$(host 1)/config/app B=$(host 2)/config/app
as() { # UID HOST COMMAND...: three are in the directory's group
	local uid=$1 at
	at=$(host "$2")
	shift 2
	(cd "$at" && TMPDIR=$tmp/all PATH=$tmp/bin:$PATH setpriv --reuid "$uid" --regid "$uid" \
	    --groups $((uid < 5004 ? 5000 : 4999)) "$@") 2> "$tmp/said"
}
anna() { as 5001 1 "$@"; }
bob() { as 5002 2 "$@"; }
carl() { as 5003 3 "$@"; }
said() { like "$(cat "$tmp/said")" "$@"; }
fact() { jq -r ".$2" "$(host 3)/.gov/proposals/$1"; }

install -d -m 2775 -g 5000 "$A" "$A/sub"
seq 9 | install -m 664 /dev/stdin "$A/f"
wait_for 5 setfattr -n gov.check -v '*.json: json' "$A"
setfattr -n gov.approve -v 2 "$A"
nok "who isn't its owner lifts no rule" anna setfattr -x gov.approve "$A"
before=$(gov sync "$B")
while read -r way; do
	nok "R2: not even root: $way" sh -c "cd $B && $way" 2> /dev/null
done <<'END'
echo x > f
echo x > sub/new
rm f
chmod 666 f
setfattr -n gov.lifetime -v ttl=1s f
ln f ../link
mv ../app ../old
mv ../../config ../../old
END
is "$(gov sync "$B")" "$before" "R2: has changed anything"
like "$(gov why "$B/f")" "*need approval: gov edit*" "who has tried is told how"

# ---- a proposal ----

inotifywait -m -e close_write --format %f "$(host 3)/.gov/proposals" > "$tmp/events" \
    2> "$tmp/watches" &
wait_for 5 grep -q established "$tmp/watches"
exits 9 "gov edit makes a proposal" anna env EDITOR='sed -i s/1/one/' gov edit --message 'a word' "$A/f"
said "*proposal 1 needs approval*gov approve 1*" "and says so"
ok "scripts that watch are told" wait_for 5 grep -qx 1 "$tmp/events"
like "$(bob gov proposals)" "1 *open *0 of 2*/config/app  a word" "it is listed"
like "$(bob gov show -p 1)" "*proposes: a word*+++ b/config/app/f*-1*+one*" "and shown"
nok "what fails its check isn't proposed" anna gov put "$A/a.json" <<< '{'
said "*rejected by validator json*" "which is said"
nok "R2: nobody approves his own" anna gov approve 1
nok "R2: nor by sudo" env SUDO_USER=nobody-5001 SUDO_UID=5001 gov approve --state "$(state 1)" 1 \
    2> /dev/null
nok "R2: nor who may not write there" as 5004 2 gov approve 1
like "$(as 5004 2 gov show -p 1)" "*-1*+one*" "a reader of the file sees the proposed content"
bob gov proposals 1 --comment 'why?' > /dev/null
bob gov approve 1 > /dev/null
like "$(bob gov approve 1)" "*needs 1 more" "R2: one yes twice is one"
exits 9 "gov put makes another, of the same file" bob gov put "$B/f" < <(seq 9 | sed s/9/nine/)
leader=$(cluster leader)
gov checkpoint --state "$(state "$leader")" > /dev/null
cluster kill "$leader"
cluster start "$leader"
cluster ready 20
like "$(carl gov approve 1)" "proposal 1 is applied*" "R2: the second makes the change"
sync_host "$A"
is "$(head -n 1 "$A/f")" one "on all hosts"
like "$(gov log -n 1 "$A/f")" "*proposal 1 of 5001, approved by 5002, 5003: a word*" \
    "the log says whose it is"
is "$(fact 1 'notes | map(.says) | join(" ")')" "comment yes yes" "its file what was said"

is "$(fact 2 state)" stale "the other one no longer applies"
exits 4 "and isn't approved" carl gov approve 2
nok "another can't merge it" carl gov proposals --merge 2
ok "its proposer does" bob gov proposals --merge 2
anna gov approve 3 > /dev/null
carl gov approve 3 > /dev/null
is "$(sed -n '1p;$p' "$(host 3)/config/app/f" | xargs) $(fact 2 state)" "one nine replaced" \
    "and both are there"

mkdir "$tmp/more"
echo x > "$tmp/more/g"
exits 9 "gov apply proposes, also what is to go back" anna gov apply --for 1h "$tmp/more" "$A"
exits 2 "a no takes a reason" bob gov reject 4
bob gov reject 4 -m 'not now' > /dev/null
nok "and ends it" carl gov approve 4
is "$(bob gov proposals)" "" "none is left"
exits 9 "gov restore proposes what was" anna gov restore --to "$before" "$A"
bob gov approve 5 > /dev/null
carl gov approve 5 > /dev/null
is "$(xargs < "$(host 3)/config/app/f")" "1 2 3 4 5 6 7 8 9" "which comes back then"
before=$(gov sync "$A")
exits 9 "R2: a restore of several paths is proposed too" gov restore "$A/f" "$A/f" 2> /dev/null
is "$(gov sync "$A")" "$before" "R2: and changes nothing, even for root"

# ---- the glass ----

nok "R3: who couldn't lift the rule doesn't break the glass" \
    anna gov put --break-glass -m now "$A/f" <<< x
exits 2 "root has to say why" gov put --break-glass "$A/f" <<< x 2> /dev/null
nok "and passes no check" gov put --break-glass -m INC-7 "$A/a.json" <<< '{' 2> /dev/null
ok "R3: but approval" gov put --break-glass -m INC-7 "$A/f" <<< urgent
alarmed() { gov health "$B" | grep -q 'bypass the rules on /config/app: INC-7'; }
ok "R3: which is an alarm on all hosts" wait_for 5 alarmed
like "$(gov log members --state "$(state 2)")" "*root used --break-glass*INC-7*" "and in the log"
ok "any program can" env GOV_MESSAGE='break-glass: INC-8' sed -i s/urgent/calm/ "$A/f"
ok "and gov restore" gov restore --break-glass -m back "$A/f" > /dev/null

gov member allow h2 config/app --state "$(state 1)"
sync_host "$B"
nok "a limited host changes no rule" setfattr -x gov.approve "$B" 2> /dev/null
nok "and breaks no glass" gov put --break-glass -m mine "$B/f" <<< x 2> /dev/null
gov backup --state "$(state 1)" "$tmp/backup.tar" > /dev/null
gov member allow h2 config/app .gov/rules --state "$(state 1)"
ok "unless it is allowed to" setfattr -x gov.approve "$B"

# ---- frozen times ----

window() { # FROM TO, as date(1) takes them, in a zone of its own
	setfattr -n gov.freeze -v "$(TZ=UTC-3 LC_ALL=C date -d "$1" '+%a %H:%M') - $(
	    TZ=UTC-3 LC_ALL=C date -d "$2" '+%a %H:%M') +03:00" "$A"
}
window '1 hour' '2 hours'
ok "before a frozen time one writes" gov put "$A/f" <<< early
window '1 hour ago' '1 hour'
nok "R2: in it nobody does" gov put "$A/sub/f" <<< late 2> "$tmp/said"
said "*freeze window*" "who tries is told"
like "$(gov rules "$A/sub")" "*frozen now, until*" "and gov rules says for how long"
ok "R3: but by the glass" gov put --break-glass -m INC-9 "$A/f" <<< urgent
ok "all hosts have the same" wait_for 10 same 1 2 3

# ---- a backup brings its rules, which hinder nothing of that ----

listen=$(sed -n 's/^listen = //p' "$DIR/1/govfs.conf")
cluster down
rm -r "$(state 1)" "$DIR/1/govfs.conf" "$DIR/2" "$DIR/3"
gov init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen "$listen" \
    --from "$tmp/backup.tar" > /dev/null
cluster start 1
ok "a new cluster begins with a backup" wait_for 10 test -e "$(host 1)/config/app/f"
nok "and has its rules" rm "$(host 1)/config/app/f" 2> /dev/null
done_testing
