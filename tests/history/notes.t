#!/usr/bin/env bash
# notes.t: what is said of the past: who wrote a line, why a change was made, what a
# revision is called, and that a secret never was.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need setpriv
cluster_up 3
one=$(host 1) two=$(host 2)
begun() { mkdir "$one/config/first" && gov log "$one/config/first" > /dev/null; }
wait_for 10 eval 'rmdir "$one/config/first" 2>/dev/null; begun' || bail_out "no history"
cd "$one" || exit
now() { cat .gov/version; }

# ---- blame ----

seq 1 6 > config/f
first=$(now)
sed -i '3s/.*/three/' config/f
second=$(now)
sync_host "$two"
(cd "$two/config" && sed '/^5$/d; 1i zero' f > new && mv new f)
sync_host "$one"
third=$(now)
mv config/f config/g
revs() { gov blame "$@" | awk '{ print $1 }' | paste -sd ' '; }
is "$(revs config/g)" "$third $first $first $second $first $first" \
    "each line has the change that brought it, through replacements and a rename"
is "$(revs config/f "$second")" "$first $first $second $first $first $first" \
    "also as it was"
is "$(gov blame config/g | sed 's/^[^)]*) //')" "$(cat config/g)" "with the lines themselves"
is "$(gov blame --json config/g | jq -r .text)" "$(cat config/g)" "for programs, too"
exits 1 "a directory has no lines" gov blame config

# ---- notes ----

gov note "$second" 'INC-7: three is a word
and more'
like "$(gov log config/g | grep "^$second ")" '*  # INC-7: three is a word and more' \
    "a note is one line of the log"
sync_host "$two"
like "$(cd "$two" && gov show "$second")" '*    INC-7: three*' "other hosts show it"
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$GOV" "$@"; }
chmod 755 "$tmp" "$DIR"
nok "not everybody says why others did something" \
    as_nobody note --state "$(state 1)" "$second" mine
exits 3 "there is none on what isn't kept" gov note 1 text

# ---- tags ----

gov tag good "$first"
gov tag 'before the move'
is "$(gov tag | sed 's/^[0-9]* *//')" "before the move
good" "tags are listed"
is "$(gov diff good config/g)" "$(gov diff "$first" config/g)" "a tag stands for its revision"
like "$(gov show good | head -n 1)" "revision $first" "everywhere"
is "$(gov tag good 2> "$tmp/err")" "$(printf '%-7d good' "$first")" \
    "who types its name sees what it stands for"
like "$(gov show good | head -n 1)" "revision $first" "and moves nothing"
gov tag good now
like "$(gov show good | head -n 1)" "revision $(gov log -n 1 | cut -d ' ' -f 1)" \
    "a revision moves it, the newest one too"
gov tag good "$second"
like "$(gov show good | head -n 1)" "revision $second" "it can be moved"
ok "and removed" gov tag -d good
exits 1 "then it is none" gov show good
exits 1 "a number is no tag" gov tag 4711
nok "nor do users name revisions" as_nobody tag --state "$(state 1)" mine

# ---- what should never have been there ----

echo 'password=secret1' > config/account
sed -i s/secret1/secret2/ config/account # another file in its place
mv config/account config/user
echo 'password=' > config/user
was=$(now)
ok "an old password can be read" grep -q secret2 ".gov/rev/$((was - 1))/config/user"
nok "a user can't have it forgotten" as_nobody forget --state "$(state 1)" config/user
gov forget config/user 2> "$tmp/said"
like "$(cat "$tmp/said")" '*gov checkpoint*backups*' "who forgets hears who doesn't"
found=0
for rev in $(seq "$first" "$(now)"); do
	! grep -rqs secret ".gov/rev/$rev/config" || found=$rev
	! gov show "$rev" 2>/dev/null | grep -q secret || found=$rev
done
is "$found" 0 "no revision has it any more, under no name"
is "$(cat config/user)" "password=" "what is there now stays"
ok "the log still says who changed it" test "$(gov log config/user | wc -l)" -gt 3

done_testing
