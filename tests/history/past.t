#!/usr/bin/env bash
# The past as directories: what an operator types after an incident, on any host.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need cmp diff find flock getfattr grep python3 rsync setfattr setpriv tar
cluster_up 3
chmod 755 "$tmp"
A=$(host 1) B=$(host 2)
then=$A/.gov/rev

# quiet COMMAND...: it says nothing
quiet() {
	local said status=0
	said=$("$@" 2>&1) || status=1
	[ -z "$said" ] || { diag "$said"; status=1; }
	return "$status"
}
# refuses ERROR COMMAND...: it fails, and says that
refuses() {
	local why=$1 said
	shift
	said=$(LC_ALL=C "$@" 2>&1) && { diag "it should have failed: $*"; return 1; }
	[[ $said == *"$why"* ]] || { diag "$said"; return 1; }
}
user() { setpriv --reuid 1000 --regid 1000 --clear-groups "$@"; }
later() { [ "$(date +%s)" -gt "$1" ]; }
others() { for i in 1 2 3; do sync_host "$(host "$i")"; done; }

# ---- an incident ----

# A cluster has a past from the moment on that all of its hosts can keep one.
ok "there is a past from the start on" wait_for 10 test -d "$then/$(rev 1)/config"

app=$A/config/app
mkdir -p "$app/conf.d"
printf 'max=10\nmin=1\n' > "$app/limits"
chmod 640 "$app/limits"
chown 1000:1001 "$app/limits"
setfattr -n user.ticket -v OPS-7 "$app/limits"
touch -d '2020-02-02 02:02:02' "$app/limits"
ln "$app/limits" "$app/hard"
ln -s ../app/limits "$app/soft"
for i in $(seq 20); do echo "part $i" > "$app/conf.d/$i"; done
stat -c '%n %a %u %g %s %h %Y %F' "$app"/* > "$tmp/stat"
good=$(rev 1)
wait_for 2 later "$(date +%s)" # what comes now is of another second
moment=$(date +%s)
sed -i s/max=10/max=99/ "$app/limits"
echo more > "$app/conf.d/21"
rm -r "$app/conf.d/7" "$app/soft"
mv "$app/conf.d/8" "$app/conf.d/eight"
bad=$(rev 1)
echo 'after' > "$app/conf.d/22"
others
was=$then/$good/config/app

is "$(cd "$was" && stat -c "$app/%n %a %u %g %s %h %Y %F" -- *)" "$(cat "$tmp/stat")" \
    "H1: owners, modes, sizes, links and times are as they were"
is "$(cat "$was/limits")" $'max=10\nmin=1' "and so is what is in a file"
is "$(getfattr --only-values --absolute-names -n user.ticket "$was/limits")" OPS-7 \
    "and its extended attributes"
is "$(readlink "$was/soft") $(head -n 1 "$was/soft")" "../app/limits max=10" \
    "a relative link stays in the past"
is "$(diff -r "$was" "$then/$bad/config/app" | grep -c -e '^< max=10' -e '^> max=99' \
    -e '^Only in .*: 21' -e '^Only in .*: 7$' -e '^Only in .*: soft' -e eight)" 6 \
    "diff -r of two revisions shows what happened between them"
ok "and nothing, of one with itself" quiet diff -r "$was" "$B/.gov/rev/$good/config/app"
nok "diff -r of the past and the present, too" \
    diff -rq "$then/$bad/config/app" "$app" > "$tmp/out"
is "$(wc -l < "$tmp/out")" 1 "... with one difference"
nok "cmp doesn't take a file for the same as it was" cmp -s "$was/limits" "$app/limits"
is "$(grep -rl max=10 "$then/$good/config" "$then/$bad/config" | sort | tr '\n' ' ')" \
    "$was/hard $was/limits $then/$bad/config/app/hard " \
    "grep -r finds what was there"
for i in 2 3; do
	ok "host $i has the same past" quiet diff -r "$was" \
	    "$(host "$i")/.gov/rev/$good/config/app"
done

# ---- by a name ----

(cd "$A" && gov tag before-release "$good")
ok "a revision that has a name is found by it" wait_for 2 \
    grep -q max=10 "$B/.gov/rev/before-release/config/app/limits"
is "$(ls "$A/.gov/rev")" before-release "and in the list"

# ---- by the time ----

is "$(readlink "$A/.gov/at/$(date -d "@$moment" +%FT%T)")" "../rev/$good" \
    "a time leads to the newest revision there was"
is "$(readlink "$B/.gov/at/$(date -u -d "@$moment" +%FT%TZ)")" "../rev/$good" "also in UTC"
ok "and on into its directories" \
    grep -q max=10 "$A/.gov/at/@$moment/config/app/limits"
is "$(readlink "$A/.gov/at/0s")" "../rev/$(rev 1)" "now it is the newest"
for name in 2020-01-01 100d 2100-01-01 soon; do
	nok "no revision is of \"$name\"" test -e "$A/.gov/at/$name"
done

# ---- a file's versions ----

# shown PATH: what its versions say, the oldest first
shown() { (cd "$A/.gov/of/config/$1" && cat -- *) | tr '\n' ' '; }
f=$A/config/of/f
mkdir "$A/config/of"
echo 1 > "$f"
sed -i s/1/2/ "$f"
echo 3 > "$f.new" && mv "$f.new" "$f"
chmod 600 "$f"
mv "$f" "$f~" && echo 4 > "$f" && rm "$f~" # as vim does
is "$(shown of/f)" "1 2 3 4 " "one for each version, however an editor has made it"
is "$(ls "$A/.gov/of/config/of" | tr '\n' ' ')" "f f~ " \
    "with what was removed, and no temporary names"
for i in $(seq "$(rev 1)" 110); do echo "$i" > "$A/config/of/count"; done
is "$(shown of/count | wc -w) $(shown of/count | tr ' ' '\n' | sort -nc 2>&1)" \
    "$(wc -w < <(ls "$A/.gov/of/config/of/count")) " "the newest is the last one in ls"
version=$(ls "$A/.gov/of/config/of/f" | tail -n 1)
is "$(cat "$then/$((10#$version))/config/of/f")" 4 "each has the number of its revision"
like "$(cat "$then/$((10#$version - 1))/config/of/f" 2>&1)" '?(*No such file*)' "... the first one"
echo 5 > "$f"
ok "new ones come" wait_for 2 test "$(shown of/f)" = "1 2 3 4 5 "
mv "$f" "$A/config/of/g"
echo 6 >> "$A/config/of/g"
is "$(shown of/g)" "1 2 3 4 5 5 6 " "a file that was renamed has those of its earlier name"
rm "$A/config/of/g"
is "$(shown of/g)" "1 2 3 4 5 5 6 " "one that was removed, too"
ok "it is still in the list" grep -qx g <(ls "$A/.gov/of/config/of")
mkdir "$A/config/of.new" && echo 7 > "$A/config/of.new/f"
mv "$A/config/of" "$A/config/of.old" && mv "$A/config/of.new" "$A/config/of"
is "$(shown of/f)" "1 2 3 4 5 7 " "where a directory was replaced, the path counts"
is "$(stat -c %Y "$A/.gov/of/config/app/limits"/* | sort -nc 2>&1; stat -c %A "$A/.gov/of/config/app/limits" )" \
    "dr-xr-x---" "times are those of the commits, and who may read it may look"
setfattr -n gov.keep -v 0 "$A/config/of"
echo 8 > "$f"
echo 9 > "$f"
is "$(shown of/f 2> "$tmp/out")" "1 2 3 4 5 9 " "what is not kept can't be read"
ok "which is said" grep -q 'No data available' "$tmp/out"
like "$(gov why "$A/.gov/of/config/of/f/$(ls "$A/.gov/of/config/of/f" | tail -n 2 | head -n 1)")" \
    "*gov.keep*" "and gov why says why"
is "$(find "$A/.gov" -path '*/of/*')" '' "no walk through .gov leads there"

# ---- back ----

cp -a "$was" "$A/config/back"
is "$(cd "$A/config/back" && stat -c "$app/%n %a %u %g %s %h %Y %F" -- *)" "$(cat "$tmp/stat")" \
    "cp -a has all of it, one inode for a file with two names"
cp -a "$was/conf.d/7" "$app/conf.d/"
ok "cp -a undeletes" grep -q 'part 7' "$app/conf.d/7"
tar -C "$then/$good/config" -cf "$tmp/tar" app
is "$(tar -tvf "$tmp/tar" | grep -c 'link to')" 1 "tar knows hard links"
rsync -aH "$was/" "$app.rsync"
ok "rsync -aH brings a directory back" quiet diff -r --no-dereference "$was" "$app.rsync"
is "$(find "$then/$bad/config" -newer "$then/$good/config/app/conf.d/20" -type f |
    sort | xargs -n 1 basename | tr '\n' ' ')" "21 limits " "find -newer"

# ---- a place like any other ----

is "$(cd "$was/conf.d" && /bin/pwd)" "$was/conf.d" "one can stand there"
is "$(cd "$was/conf.d" && cd ../.. && ls)" app "and go up"
ok "stat -f" quiet stat -f -c '' "$was"
is "$(find "$A" -name '.gov*')" '' "no walk through the tree leads there"
is "$(find "$A/.gov" -path '*/rev/*/*')" '' "nor one through .gov"
for name in 0 999999 "0$good" "+$good" " $good" x "$good.0"; do
	nok "there is no revision \"$name\"" test -e "$then/$name"
done

# ---- it can't be changed ----

ok "a file there can't be written" refuses 'Read-only' sh -c "echo x > '$was/limits'"
ok "nor made" refuses 'Read-only' sh -c "echo x > '$was/new'"
ok "nor a directory" refuses 'Read-only' mkdir "$was/new"
ok "nor removed" refuses 'Read-only' rm -f "$was/limits"
ok "nor renamed" refuses 'Read-only' mv "$was/limits" "$was/other"
ok "nor its mode changed" refuses 'Read-only' chmod 600 "$was/limits"
ok "nor its times" refuses 'Read-only' touch "$was/limits"
ok "nor its attributes" refuses 'Read-only' setfattr -n user.x -v y "$was/limits"
ok "nor locked" refuses 'Read-only' flock -n "$was/limits" true
ok "nor a revision made" refuses 'not permitted' mkdir "$then/new"

# ---- who may read it ----

mkdir -m 755 "$A/config/shut"
echo password > "$A/config/shut/in"
echo password > "$A/config/tight"
echo password > "$A/config/replaced"
echo password > "$A/config/removed"
echo password > "$A/config/moved"
echo public > "$A/config/public"
open=$then/$(rev 1)/config
ok "who may read a file may read its past" user grep -q public "$open/public"
ok "(as yet it is open to all)" user grep -rq password "$open"
for file in shut/in tight replaced removed moved; do user cat "$open/$file"; done > "$tmp/out"
chmod 700 "$A/config/shut"
chmod 600 "$A/config/tight" "$A/config/removed"
install -m 600 "$A/config/tight" "$A/config/new"
mv "$A/config/new" "$A/config/replaced"
rm "$A/config/removed"
mv "$A/config/moved" "$A/config/shut/"
for file in shut/in tight replaced removed moved; do
	ok "$file, closed since, is closed in the past" \
	    refuses 'Permission denied' user cat "$open/$file"
	ok "but not to root" grep -q password "$open/$file"
done
like "$(gov why "$open/tight")" "*requires current read permission*" "gov why says by which rule"
ok "nor can the closed directory be listed" refuses 'Permission denied' user ls "$open/shut"
ok "while others can" user test -r "$open/public"
rm "$A/config/public"
ok "what was open to the end stays so" user grep -q public "$open/public"
ok "a mode of then holds" refuses 'Permission denied' \
    setpriv --reuid 1002 --regid 1002 --clear-groups cat "$then/$good/config/app/limits"

# ---- a handover, and the death of the leader ----

cd "$was/conf.d" || exit
exec {held}< ../limits
read -r first <&"$held"
kill -HUP "$(cluster pid 1)"
ok "another govfsd takes over" wait_for 10 grep -q 'handing the mount over' "$DIR/1/log"
is "$first $(cat <&"$held")" "max=10 min=1" "an open file is read on"
ok "and who stands there stays" grep -q 'part 3' 3
ok "and goes on" test "$(ls .. | wc -l)" = 4
exec {held}<&-
cd / || exit
leader=$(cluster leader)
cluster kill "$leader"
other=$(host $((leader % 3 + 1)))
ok "a host shows the past without its leader" \
    grep -q max=10 "$other/.gov/rev/$good/config/app/limits"
cluster start "$leader"

# ---- a revision that is not kept any more ----

ok "one can wait for all hosts" wait_for 10 test -d "$then/$good/config"
exec {held}< "$was/conf.d/3"
read -r first <&"$held"
for i in 1 2 3; do fault "$i" wall_jump_s 9000000; done # a hundred days
for i in $(seq 300); do echo "$i" > "$A/config/n"; done
ok "O8: clocks that jump make no host forget" test -d "$then/$good/config"
for i in 1 2 3; do fault "$i" lived_s 9000000; done
prune() { echo "$RANDOM" > "$A/config/n" && [ ! -e "$then/$good" ]; }
ok "after 90 days it goes" wait_for 20 prune
ok "with what was below, on each host" wait_for 5 test ! -e "$B/.gov/rev/$good/config/app"
is "$first" "part 3" "(a file of it is open)"
cat <&"$held" > "$tmp/out" 2>&1 || ok "what is open goes on or says so" grep -q Stale "$tmp/out"
like "$(gov why "$was/limits")" "*no longer retained: the oldest*" "gov why says which is left"
oldest=$(gov why "$was/limits" | sed 's/.* number \([0-9]*\).*/\1/')
ok "and that is there" test -d "$then/$oldest/config"
done_testing
