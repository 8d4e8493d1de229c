#!/usr/bin/env bash
# S4: gov forget and the scrub leave no copy of a secret, or name it.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"

secret='correct-horse-battery-staple'
in_history() {
	for r in $(seq "$1" "$(rev 1)"); do
		grep -rls "$secret" "$mount/.gov/rev/$r/config/editor"
	done | wc -l
}
on_disk() { files_with "$secret" "$(state 1)"; }
scrub() {
	gov checkpoint "$mount" > /dev/null
	cluster kill 1
	cluster start 1
	cluster ready 60
}

fresh editor
first=$(rev 1)
echo "$secret" | tee "$d"/{db,.db.swp,db~,'#db#'} > /dev/null
rm "$d"/{.db.swp,db~}
echo clean > "$d/db"
quiet gov forget -f "$d/db"
said '*#db#*looks like*' "S4: gov forget names an editor's copy that still exists"
rm "$d/#db#"
nok "which is in history" test "$(in_history "$first")" = 0
quiet gov forget -f "$d/db"
is "$(in_history "$first")" 0 "S4: and erases the deleted copies"

echo "$secret" > "$d/db"
quiet gov put --for 1h "$d/db" <<< clean
exits 4 "S4: it fails while a rollback holds the secret" quiet gov forget -f "$d/db"
quiet gov confirm --rev "$(gov status --json "$mount" | jq ".trials[0].rev")" "$d"
ok "and succeeds afterwards" quiet gov forget -f "$d/db"
scrub

fresh unrecorded
setfattr -n gov.keep -v off "$d"
setfattr -n gov.check -v json "$d"
echo "\"$secret\"" > "$d/db"
echo 1 > "$d/db"
quiet gov put "$d/db" <<< "$secret"
like "$(on_disk)" '*/refused/*' "a validator keeps rejected content"
ok "gov forget accepts a file without history" quiet gov forget -f "$d/db"
scrub
is "$(on_disk)" '' "S4: the scrub then erases it, and the rejected content"

fresh proposed
setfattr -n gov.approve -v 1 "$d"
quiet gov put "$d/new" <<< "$secret"
exits 1 "a path that never existed may be a typing error" quiet gov forget -f "$d/new"
exits 4 "S4: an open proposal is reported" quiet gov forget -f --missing-ok "$d/new"
quiet gov reject --mount "$mount" -m leak 1
ok "--missing-ok prepares the scrub" quiet gov forget -f --missing-ok "$d/new"
scrub
is "$(on_disk)" '' "S4: which erases the rejected proposal"
done_testing
