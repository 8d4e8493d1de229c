#!/usr/bin/env bash
# The history that release 0.4.0 wrote is undone as before, and a mixed cluster has one digest.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need_release 80862e6f
GOVFSD=$release/govfsd patient_up 2
wait_for 10 grep -q 'level.* 12\b' "$DIR"/*/log
old=$(host 1)/config new=$(host 2)/config
echo bad > "$tmp/bad"
replace() { echo good > "$1" && cp --remove-destination "$tmp/bad" "$1"; }

replace "$old/before"
cluster kill 2
cluster start 2 || bail_out "the upgraded host does not start"
wait_for 10 touch "$new/ready"
replace "$new/mixed"
ok "a first content leaves both releases with the same digest" wait_for 10 same 1 2
for name in before mixed; do
	gov restore "$new/$name" &> /dev/null
	is "$(cat "$new/$name")" good "$name: an unmarked replacement is one change"
done

mkdir "$old"/v{1,2} && ln -s v1 "$old/current" && ln -sfn v2 "$old/current"
is "$(gov restore --json "$old/current/" 2> /dev/null | jq -r '.undone.program, .n' | xargs)" \
    'ln 1' "the new gov reports a restore by the old daemon"
is "$(readlink "$old/current")" v1 "which switched the link back"
done_testing
