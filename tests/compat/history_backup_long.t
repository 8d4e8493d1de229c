#!/usr/bin/env bash
# An older release's gov backs up the history of a cluster at a later feature level.  The wrapped
# checkpoint that it gets must restore, but never reach a govfsd that would misread it.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/upgrades.sh
. "$GOV_SRC/tests/upgrades.sh"
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
need_mounts
need openssl
need_release cb6f47e2 # the last one with a lower feature level
STORE='file'
store_up
patient_up 1
wait_for 10 uses_newest_level 1
file=$(host 1)/config/f

old_backup() { "$release/gov" backup --history --state "$(state 1)" "$tmp/$1" > /dev/null; }
is_wrapped() { head -c 40 "$1" | grep -aq "wrapped level $(newest_level)"; }
newest_checkpoint() { find "$(state "$1")/checkpoints" -name '0*' | sort | tail -n 1; }
is_replaced() { ! is_wrapped "$(newest_checkpoint 1)"; }
init_from() {
	rm -rf --one-file-system "$(state 1)" "$DIR/1/govfs.conf"
	"$1" init -c "$DIR/1/govfs.conf" --state "$(state 1)" --name h1 --listen "$listen" \
	    --from "$tmp/second" > /dev/null
}

echo 1 > "$file"
first=$(rev 1)
ok "the last release's gov makes a backup with history" old_backup first
echo 2 > "$file"
ok "... and another, which lets the log be compacted" old_backup second
ok "the checkpoint is wrapped" is_wrapped "$(newest_checkpoint 1)"
ok "this gov verifies the backup" gov backup --verify "$tmp/second" > /dev/null

cluster add observer > /dev/null
ok "a new host catches up" wait_for 60 grep -sqx 2 "$(host 2)/config/f"
ok "... from a checkpoint" test -f "$(newest_checkpoint 2)"
nok "... that is not wrapped" is_wrapped "$(newest_checkpoint 2)"
gov backup --history --state "$(state 1)" "$tmp/native" > /dev/null
nok "the last release still refuses this gov's backup" \
    "$release/gov" backup --verify "$tmp/native" > /dev/null 2>&1

ships prod 1
wait_for 30 archive_has 1 "$(rev 1)"
echo 3 > "$file"
ok "the last release's gov also backs up a host that archives" old_backup third
ok "... whose archiver gets another checkpoint" wait_for 60 is_replaced

listen=$(sed -n 's/^listen = //p' "$DIR/1/govfs.conf")
cluster down
rm -r "$DIR/2"
init_from "$release/gov"
exits 1 "the last release's govfsd starts no cluster from the backup" \
    timeout 60 "$release/govfsd" -c "$DIR/1/govfs.conf" 2> "$tmp/why"
like "$(cat "$tmp/why")" '*bootstrap: an inode record cannot be decoded*' "... because of the guard"
ok "this release does" init_from "$GOV"
cluster start 1
is "$(cat "$file" "$(host 1)/.gov/rev/$first/config/f" | xargs)" "2 1" "... with the history"
done_testing
