#!/usr/bin/env bash
# A new link gets a validated name only if its target is validated.  Older links keep working.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3

fresh shared
echo '{' > "$d/bad.json"
fresh app
mkdir "$d/v1" "$d/sub"
ln -s ../shared/bad.json "$d/old.json"
ln -s ../../shared/bad.json "$d/v1/old.json"
echo '{}' | tee "$d/good" > "$d/a.json"
gov attr "$d" gov.check '*.json: json'
refuses() { exits 1 "R1: refused: $1" quiet "${@:2}"; }

refuses 'ln -sf over a valid file' ln -sf ../shared/bad.json "$d/a.json"
is "$(cat "$d/a.json")" '{}' 'which stays'
refuses 'an absolute target' ln -s "$config/shared/bad.json" "$d/b.json"
like "$(gov why "$d/b.json" 2>&1)" '*common parent*' 'gov why has the remedy'
ok 'a link with another name is free' ln -s ../shared/bad.json "$d/free"
refuses 'its rename' mv "$d/free" "$d/b.json"
refuses 'a hard link to it' ln -P "$d/free" "$d/b.json"
refuses 'a link to it' ln -s free "$d/b.json"
ok 'a link to a valid file is accepted' ln -s good "$d/c.json"
ok 'and a link to that link' ln -s c.json "$d/d.json"
refuses 'the replacement of its target by a link' ln -sf ../shared/bad.json "$d/good"
ln -s ../shared "$d/outside" && ln -s .. "$d/up" && ln -s sub "$d/current"
refuses 'a target behind a link that leads outside' ln -s outside/bad.json "$d/g.json"
refuses 'or to the parent' ln -s up/shared/bad.json "$d/h.json"
refuses 'an unvalidated name behind a link' ln -s current/bad "$d/i.json"
ok 'a validated name there is accepted' ln -s current/f.json "$d/f.json"
ok 'and the link to the directory can be switched' ln -sfn v1 "$d/current"
request() {
	python3 -B -c 'import json, sys
sys.path.insert(0, sys.argv[1])
from control import Control
print(Control(sys.argv[2]).call("apply", **json.loads(sys.argv[3])))' \
	    "$GOV_SRC/tests/requests" "$mount/.gov/request" "$1"
}
link='"path": "config/app/api.json", "symlink": "../shared/bad.json"'
like "$(request '{"changes": [{'"$link"', "inherit_acl": false}]}')" '*common parent*' \
    'R1: refused: a change set with inherit_acl'
mkdir "$config/incoming" && ln -s ../../shared/bad.json "$config/incoming/b.json"
refuses 'a directory with such a link' mv "$config/incoming" "$d"
mkdir "$d/sub/deep" && ln -s ../../good "$d/sub/deep/e.json"
refuses 'a move that takes a target outside' mv "$d/sub/deep" "$d"
cp -a "$d" work && ln -s ../shared/bad.json work/b.json
refuses 'gov apply' gov apply work "$d"
said '*common parent*' 'which has the remedy'
refuses 'gov apply --confirm' gov apply --confirm 1h work "$d"
refuses 'gov rollout' gov rollout --delete "$d" work --rings all --manual --detach

rm work/b.json && echo 1 > work/n.json
ok 'an older link blocks no deployment' quiet gov apply --delete work "$d"
ok 'nor the rename of its directory' mv "$d/v1" "$d/v2"
quiet gov backup --mount "$mount" backup.tar
rev=$(gov sync "$d")
returns() {
	rm "$d/old.json" && quiet "$@" && [ -L "$d/old.json" ]
}
ok 'it returns by undelete' returns gov undelete "$d/old.json"
ok 'by a restore' returns gov restore --to "$rev" "$d"
ok 'by one of the content' returns gov restore --content-only --to "$rev" "$d"
ok 'from a backup' returns gov restore --from backup.tar "$d"
ok 'by a restore with a timed rollback' returns gov restore --confirm 1h --to "$rev" "$d"
quiet gov confirm "$d"
rm work/old.json && quiet gov apply --delete --confirm 1h work "$d" && quiet gov confirm --undo "$d"
ok 'and by a timed rollback' test -L "$d/old.json"

mkdir -p "$DIR/9/gov"
quiet gov init -c "$DIR/9/govfs.conf" --state "$(state 9)" --name h9 --from backup.tar \
    --listen "127.0.0.1:$(free_port)" && cluster start 9
ok 'a new cluster gets it from the backup' wait_for 10 test -L "$(host 9)/config/app/old.json"
done_testing
