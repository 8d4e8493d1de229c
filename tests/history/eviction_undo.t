#!/usr/bin/env bash
# eviction_undo.t: missing records never make a restore choose the wrong revision.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
patient_up 1
cd "$(host 1)" || exit
wait_for 6 gov quota --history 1M

# Sets $moment to a whole second between the previous change and the next one.
mark_time() {
	moment=@$(($(date +%s) + 1))
	wait_for 6 test -e ".gov/at/$moment"
}
# overwrite FILE N: adds N records of about 3 KiB.
overwrite() { for ((i = 0; i < $2; i++)); do printf "%3000d" "$i" > "$1"; done; }

# ---- by time ----

mkdir app cache
setfattr -n gov.keep -v off cache
echo good | tee config/quiet > app/quiet
before=$(rev 1)
overwrite app/busy 3
mark_time
overwrite app/busy 400
echo bad | tee config/quiet > app/quiet
like "$(ls ".gov/at/$moment/app" 2>&1)" "*No data available" \
    "H1: a listing by time does not omit a file whose creation was evicted"
like "$(cat ".gov/at/$moment/app/busy" 2>&1)" "*No data available" \
    "H1: that file does not look absent"
like "$(gov why ".gov/at/$moment/app/busy")" "*evicted*" "gov why explains the error"
like "$(ls ".gov/at/$moment/")" "*app*config*" "the parent directory can be listed"
is "$(ls ".gov/rev/$before/app")" quiet "the revision before the creation stays exact"
is "$(cd ".gov/rev/$((before + 2))/app" && echo *)" "busy quiet" \
    "H1: a listing includes a file whose version was evicted"
exec 8< ".gov/at/$moment/"
cluster restart 1
like "$(ls /proc/self/fd/8/app 2>&1)" "*No data available" "the error survives a handover"
exec 8<&-
exits 3 "a diff from that time is refused" gov diff "$moment" ./app
exits 3 "a restore to that time is refused" gov restore --to "$moment" app
ok "and deletes nothing" test -e app/busy
gov restore --to "$moment" config app/quiet > /dev/null
is "$(cat config/quiet app/quiet | xargs)" "good good" "H4: quiet paths are restored by time"

echo 1 > cache/first
is "$(ls .gov/at/0s/cache)" first "the present includes unrecorded files"
mark_time
echo 2 > cache/second
exits 3 "a restore by time is refused below gov.keep=off" gov restore --to "$moment" cache
ok "and deletes nothing" test -e cache/first

# ---- the last change ----

mkdir small large
touch small/{a,b}
rm -r small
for i in {1..300}; do printf "%3500d" "$i" > "large/$i"; done
rm -r large
exits 3 "undelete refuses a directory whose removal was partly evicted" gov undelete large
nok "and restores no part of it" test -e large
gov undelete small > /dev/null
is "$(echo small/*)" "small/a small/b" "H4: a small directory is still undeleted"

cd / || exit
done_testing
