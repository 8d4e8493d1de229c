#!/usr/bin/env bash
# gov restore --from keeps a directory's rules, and obeys them.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 1
URL=$(url one)
ships one 1
archived 1
d=$(host 1)/config/app
mkdir -p "$d"/{sub,gone,relaxed}
setfattr -n user.note -v old "$d"
setfattr -n gov.check -v '*.yaml: yaml' "$d/gone" "$d/relaxed"
invalid=$(echo '{broken' | gov put --print-rev "$d/a.json")
valid=$(echo '{}' | gov put --print-rev "$d/a.json")
setfattr -n gov.check -v '*.json: json' "$d"
setfattr -n gov.check -v '*.conf: json' "$d/sub"
setfattr -x gov.check "$d/relaxed"
rmdir "$d/gone"
# Without local history, the files have to come from the archive.
overwrite() { echo '[]' | gov put "$d/a.json" && gov forget -f "$d" &> /dev/null; }
restore() { gov restore --from "$URL" --to "$@" &> "$tmp/out"; }
attribute() { getfattr --only-values -n "$@" 2> /dev/null; }
overwrite
archived 1

ok "a dry run succeeds" restore "$valid" -n "$d"
like "$(cat "$tmp/out")" '*a.json*' "... and shows the change"
exits 1 "R1: content that today's validator rejects is not restored" restore "$invalid" "$d"
is "$(cat "$d/a.json")" '[]' "neither changed the file"
ok "valid content is restored" restore "$valid" "$d"
is "$(cat "$d/a.json") $(attribute user.note "$d")" '{} old' "... with its attributes"
is "$(attribute gov.check "$d")" '*.json: json' "the directory keeps its rule"
is "$(attribute gov.check "$d/sub")" '*.conf: json' "a subdirectory keeps its rule"
nok "a removed rule stays removed" attribute gov.check "$d/relaxed"
is "$(attribute gov.check "$d/gone")" '*.yaml: yaml' "a deleted directory returns with its rule"

overwrite
setfattr -n gov.approve -v 1 "$d"
for path in "$d/a.json" "$d" "${d%/*}"; do
	exits 9 "with gov.approve, restoring ${path##*/} opens a proposal" restore "$valid" "$path"
done
is "$(cat "$d/a.json")" '[]' "... and changes nothing"
ok "--break-glass restores at once" restore "$valid" --break-glass --message outage "$d"
is "$(cat "$d/a.json") $(attribute gov.approve "$d")" '{} 1' "... and keeps gov.approve"

done_testing
