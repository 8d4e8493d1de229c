#!/usr/bin/env bash
# With a mount, gov put and gov ttl are ordinary writers, and report refusals as requests do.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setpriv
patient_up 1
install -D "$GOV" "$tmp/bin/gov" # the build directory may be closed to other users
owner_put() { setpriv --reuid 4001 --regid 4001 --clear-groups "$tmp/bin/gov" put "$@"; }
D=$(host 1)/config/app
install -d -o 4001 "$D"

owner_put "$D/f" <<< old
chmod 444 "$D/f"
exits 1 "put refuses its caller's read-only file" owner_put "$D/f" <<< new 2> "$tmp/err"
like "$(cat "$tmp/err")" '*Permission denied*0444*' "and names the mode"
exits 1 "a trailing slash does not name an existing file" gov put "$D/f/" <<< new 2> /dev/null
exits 1 "nor a new file" gov put "$D/dir/" <<< new 2> /dev/null
is "$(cat "$D"/*)" old "nothing was written"

ln -s missing "$D/link"
exits 4 "--if-rev 0 refuses a dangling link" gov put --if-rev 0 "$D/link" <<< new > /dev/null

gov put -p "$D/absent/../y" <<< new
is "$(cat "$D/y")" new "-p accepts .. after a missing directory"

exec 7> "$D/status"
is "$(gov ttl "$D/status" 1h)" ttl=3600s "ttl finds a new file that is still open"
exec 7>&-

(cd "$D" && touch 8080 && gov ttl 20s 8080) > "$tmp/out"
is "$(cat "$tmp/out")" ttl=20s "ttl finds a file whose name looks like a duration"

(umask 077 && exec 7> "$D/token" && umask 022 && gov put "$D/token" <<< secret 7>&-)
is "$(cat "$D/token") $(stat -c %a "$D/token")" 'secret 600' \
    "put fills a new file that its creator has open, and the file stays private"

entries() { gov status --json "$D" | jq .applied; }
for text in alive ''; do
	printf %s "$text" | gov put "$D/status"
	before=$(entries)
	for _ in {1..10}; do printf %s "$text" | gov put "$D/status"; done
	ok "T6: refreshes with '$text' do not fill the Raft log" test $(($(entries) - before)) -lt 5
done

mkdir "$D/staging"
ln -s '@{env:staging}/new' "$D/label"
ok "put follows a label link to a new file" gov put "$D/label" <<< new
head -c 1M /dev/zero | tr '\0' '\1' > "$tmp/control"
ok "put takes a file of control bytes" gov put "$D/control" < "$tmp/control"
install -d -m 700 "$D/private"
install -d -o 4001 "$D/private/open"
(cd "$D/private/open" && owner_put f <<< below)
is "$(cat "$D/private/open/f")" below "put works below a private directory"

refusal() { gov put --json "$@" 2> /dev/null | jq -r '"\(.exit_code) \(.refusal)"'; }
mkdir "$D/ruled" "$D/guarded"
gov attr "$D/ruled" gov.check '*.json: json'
is "$(refusal "$D/ruled/new.json" < /dev/null)" '1 validation_failed' "empty input is validated"
is "$(refusal -p "$D/ruled/a/b.json" <<< '{')" '1 validation_failed' "so is a file with parents"
is "$(cd "$D/ruled" && refusal -p c/d.json <<< '{')" '1 validation_failed' "also with a relative path"
like "$(gov put "$D/ruled/"$'\xff.json' <<< '{' 2>&1)" '*rejected by validator json*' \
    "the reason is also given for a name that is not UTF-8"
is "$(ls -A "$D/ruled")" '' "and none leaves anything"
ok "an empty file without a validator is accepted" gov put "$D/ruled/empty" < /dev/null
gov freeze -m test "$D/ruled" > /dev/null
is "$(refusal "$D/ruled/x" <<< 1)" '1 frozen' "--json names a freeze"
gov thaw "$D/ruled"
gov attr "$D/ruled" gov.freeze '2001-01-01 - 2099-01-01'
is "$(refusal "$D/ruled/x" <<< 1)" '1 freeze_window' "a freeze window"
touch "$(host 1)/locks/app"
gov attr "$D/guarded" gov.guard /locks/app
is "$(refusal "$D/guarded/x" <<< 1)" '4 lock_required' "a missing lock"
is "$(refusal --if-rev 0 "$D/guarded/x" <<< 1)" '4 lock_required' "also with --if-rev"
is "$(refusal "$D/none/y" <<< 1)" '1 not_found' "and a missing directory"

gov attr "$D" gov.approve 1
exits 9 "a change to a read-only file can be proposed" owner_put "$D/f" <<< next 2> /dev/null
exits 9 "and so can a time to live" gov ttl "$D/f" 1h 2> /dev/null
done_testing
