#!/usr/bin/env bash
# gov restore --content-only restores what gov apply --delete deploys, and the log marks rollbacks.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"
need setfacl unshare
reads() { as "$1" "${3:-$1}" cat "$d/$2" &> /dev/null; }
readers() { for u in 4701 4702 4703; do reads $u "$1" && printf '%s ' $u; done; echo "$1"; }
restore() { quiet gov restore --content-only "${from[@]}" "$@"; }
save() {
	gov backup -m "$mount" backup.tar > /dev/null && chmod 644 backup.tar
	case $route in
	history) from=(--to "$(rev 1)") ;;
	timed) from=(--to "$(rev 1)" --confirm 1h) ;;
	backup) from=(--from backup.tar) ;;
	esac
}

for route in history timed backup; do
	fresh "exec.$route"
	echo good | tee "$d/hook" > "$d/data"
	chmod 755 "$d/hook"
	save
	chmod 640 "$d/hook"
	chmod 750 "$d/data"
	restore -n "$d"
	said '*hook*750*' "$route: the dry run shows an executable bit"
	ok "$route: the restore succeeds" restore "$d"
	is "$(stat -c %a "$d/hook" "$d/data" | xargs)" '750 640' "S1: only executable bits return"

	fresh "acl.$route"
	setfacl -m u:4701:rwX,d:u:4701:rwX,d:o::- "$d"
	mkdir "$d/sub"
	for name in db sub/db private service; do echo old > "$d/$name"; done
	as 4701 4701 ./gov put "$d/hers" <<< old
	chmod 600 "$d/private"
	setfacl -m u:4703:r "$d/db"
	chown 33:33 "$d/service" && setfacl -b "$d/service" && chmod 600 "$d/service"
	save
	rm -r "${d:?}"/*
	setfacl -R -n -x u:4701,d:u:4701 "$d"
	setfacl -R -m u:4702:rX,d:u:4702:rX "$d"
	ok "$route: deleted files return" restore "$d"
	said '*new readers*user 4702*no longer the owners*user 4701*' "S1: with a warning"
	is "$(for f in db sub/db hers private; do readers $f; done | paste -sd,)" \
	    '4702 4703 db,4702 sub/db,4702 hers,private' \
	    "S1: they follow their directory's ACL, and keep their own grants and privacy"
	is "$(stat -c '%u:%g %a' "$d/service")" '33:33 600' "a service keeps its private file"

	fresh "owners.$route" 775
	chgrp 4100 "$d"
	install -d -o 33 -g 33 "$d/remade"
	install -m 640 -o 4701 -g 4701 /dev/null "$d/personal"
	install -m 644 -o 4701 -g 4100 /dev/null "$d/status"
	install -m 640 -g 4100 /dev/null "$d/team"
	install -m 600 -o 33 -g 33 /dev/null "$d/remade/key"
	owners() { (cd "$d" && stat -c '%n %u:%g %a' personal status team remade/key); }
	before=$(owners)
	save
	rm -r "${d:?}"/*
	chgrp 4200 "$d"
	install -d -o 4702 -g 4702 "$d/remade"
	restore "$d"
	is "$(owners)" "$before" "S1: $route: no file goes to its directory's owner or group"

	fresh "left.$route" 775
	chgrp 4100 "$d"
	setfacl -m u:4701:rwx "$d"
	install -m 640 -o 4701 -g 4701 /dev/null "$d/f"
	save
	rm "$d/f"
	setfacl -x u:4701 "$d"
	restore "$d"
	is "$(stat -c %u "$d/f") $(readers f)" '0 f' "S1: $route: a removed owner loses the file"
	nok "and the team does not gain it" reads 4702 f 4100

	fresh "private.$route"
	setfacl -m u:4703:rx "$d"
	install -m 640 /dev/null "$d/db"
	install -m 600 -o 4703 -g 4703 /dev/null "$d/own"
	install -d -m 750 "$d/closed" && install -m 640 /dev/null "$d/closed/usual"
	install -d "$d/team" && setfacl -m d:u:4701:rx,d:o::- "$d/team"
	touch "$d/team/excluded" && setfacl -m u:4701:- "$d/team/excluded"
	save
	rm "$d"/{db,own,closed/usual,team/excluded}
	setfacl -R -m u:4702:rx,d:u:4702:rx "$d" && setfacl -x u:4703 "$d"
	ok "$route: private files return" restore "$d"
	is "$(for f in db own closed/usual team/excluded; do readers $f; done | paste -sd,)" \
	    'db,4703 own,4702 closed/usual,team/excluded' \
	    "S1: a file that was more private than its directory keeps its readers and owner"
done

route=history
fresh team 777
echo good > "$d/hook" && chmod 777 "$d/hook"
save
echo bad > "$d/hook" && chmod 666 "$d/hook"
exits 1 "S2: a teammate cannot restore the executable bit" \
    quiet as 4701 4701 ./gov restore --content-only "${from[@]}" "$d"
said '*hook: skipped: the executable bits*' "... is told so"
is "$(cat "$d/hook")" good "... and still restores the content"

from=()
for target in f .; do
	fresh "chmod$target"
	echo good > "$d/f"
	gov apply - "$d" <<< $'--- a/f\n+++ b/f\n@@ -1 +1 @@\n-good\n+bad' > /dev/null
	gov attr --mode 640 "$d/f"
	gov attr --group 4100 "$d/f"
	restore "$d/$target" || eval "quiet $(sed -n 's/^gov: to undo[^:]*: //p' "$tmp/said" | head -1)"
	is "$(cat "$d/f") $(stat -c '%a %g' "$d/f")" 'good 640 4100' \
	    "the default revision of '$target' is before the last change of content"
done

# last FIELDS: of the directory's newest change
last() { gov log -n 1 --json "$d" | jq -r "$1"; }
fresh marks
good=$(gov put --print-rev "$d/f" <<< good)
gov put "$d/f" <<< bad
is "$(last .kind)" null "an edit has no mark"
quiet gov restore --to "$good" -m INC-7 "$d/f"
is "$(last '"\(.kind) \(.restored_rev) \(.message)"')" "rollback $good INC-7" "a rollback has one"
like "$(gov log -n 1 "$d")" "*rollback to revision $good*# INC-7" "also as text"
quiet gov restore "$d"
is "$(cat "$d/f")" bad "S3: a quick second restore undoes only the first"
quiet gov restore --to "$good" --confirm 1h "$d/f"
is "$(last .message)" "rollback to revision $good" "a timed rollback says so in its message"
quiet gov confirm --undo "$d"
is "$(last .kind)" rollback "undoing a timed change is a rollback"
echo next | quiet gov rollout --rings all --wait 1s "$d/f" -
is "$(last .kind)" rollout "a rollout is marked"

for way in both socket_only; do
	fresh "puts.$way"
	"$way" sh -c 'for f in a b; do echo 1 | gov put "$0/$f"; done' "$d"
	exits 1 "S3: $way: a put is no change set, so its directory needs --to" quiet gov restore "$d"
done

gov put "$d/mode" <<< one && gov put "$d/mode" <<< two && chmod 600 "$d/mode"
quiet gov restore "$d/mode"
is "$(stat -c %a "$d/mode") $(cat "$d/mode")" '644 two' "a chmod right after a put is its own change"
quiet gov restore "$d/mode"
is "$(stat -c %a "$d/mode") $(cat "$d/mode")" '600 two' "and so is the restore that undid it"
echo one > "$d/twice" && echo two > "$d/twice"
quiet gov restore "$d/twice" && chmod 600 "$d/twice"
quiet gov restore "$d/twice" && quiet gov restore "$d/twice"
is "$(stat -c %a "$d/twice") $(< "$d/twice")" '600 one' "also right after another restore"

for program in install mv 'cp --remove-destination'; do
	echo old > "$d/replaced" && echo new > "$tmp/replacement"
	$program "$tmp/replacement" "$d/replaced"
	quiet gov restore "$d/replaced"
	is "$(stat -c %a "$d/replaced") $(< "$d/replaced")" '644 old' "restore undoes all of $program"
done
echo deleted > "$d/emptied" && rm "$d/emptied" && touch "$d/emptied"
gov put "$d/emptied" <<< filled
quiet gov restore "$d/emptied"
is "$(< "$d/emptied")" '' "an empty file that another program created is a version of its own"
quiet gov restore "$d/emptied"
is "$(< "$d/emptied")" filled "and a second restore undoes the first"
done_testing
