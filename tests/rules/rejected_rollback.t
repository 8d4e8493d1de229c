#!/usr/bin/env bash
# A rejected write does not count as a change for gov restore or for a timed rollback.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr
patient_up 1
d=$(host 1)/config/app
mkdir "$d"
setfattr -n gov.check -v '*.json: json' "$d"
echo '{broken' > "$tmp/bad"
put() { echo "$1" | gov put --print-rev "${@:2}" "$d/a.json" 2> /dev/null; }
reject() { exits 1 "install is rejected" install "$tmp/bad" "$d/a.json" 2> /dev/null; }

put '[1]' > /dev/null
put '[2]' > /dev/null
reject
reject
gov restore "$d/a.json" > /dev/null
is "$(cat "$d/a.json")" '[1]' "gov restore undoes the last accepted change"
sed -i.bak 's/]//' "$d/a.json" 2> /dev/null
exits 1 "the directory needs --to after a rejected save" gov restore "$d" &> /dev/null
is "$(cat "$d/a.json")" '[1]' "so its restore does not delete the file"

change=$(put '[3]' --confirm 1h)
reject
exits 1 "the pending rollback still excludes a second one" put '[4]' --confirm 1h
gov confirm --undo --rev "$change" --mount "$(host 1)" > /dev/null
is "$(cat "$d/a.json")" '[1]' "a timed rollback survives a rejected write"

change=$(put '[5]' --confirm 1h)
reject
put '[6]' > /dev/null
gov confirm --undo --rev "$change" --mount "$(host 1)" &> /dev/null
is "$(cat "$d/a.json")" '[6]' "an accepted write is still kept"

put '[7]' --confirm 1h > /dev/null
reject
gov confirm --undo "$d/a.json" > /dev/null
is "$(cat "$d/a.json")" '[6]' "gov confirm still finds the change by its path"
done_testing
