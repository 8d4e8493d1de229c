#!/usr/bin/env bash
# The state directories, backups and archives of every stored format open with all files and their
# history.  STORED=N opens only format N.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/archive.sh"
. "$GOV_SRC/tests/upgrades.sh"
. "$GOV_SRC/tests/compat/stored.sh"
need_mounts
need flock getfattr jq zstd

is_complete() { has_tree "$1" && has_old_history "$1"; }
works() { wait_for 6 uses_newest_level "$1" && wait_for 6 flock -n "$(host "$1")/locks/job" true; }

check_state() {
	ok "$name: the voters start" cluster up 2
	ok "$name: they reach the newest level, and grant locks" works 1
	ok "$name: a database catches up with its log" is_complete 1
	nok "$name: without a rebuild" grep -q rebuilding "$DIR/1/log"
	sync_host "$(host 2)"
	ok "$name: a lost database is rebuilt" is_complete 2
	ok "$name: both have the same digest" wait_for 5 same 1 2
}

check_recovery() {
	sed -i 's/^write_timeout_ms = .*/write_timeout_ms = 500/' "$DIR/1/govfs.conf"
	cluster start 1
	wait_for 6 test -e "$(host 1)/.gov/alarms/no-majority.h1"
	ok "$name: gov recover succeeds" \
	    gov recover --from-this-host --yes --state "$(state 1)" &> "$tmp/output"
	sed -i 's/^write_timeout_ms = .*/write_timeout_ms = 30000/' "$DIR/1/govfs.conf"
	cluster start 1
	ok "$name: the recovered host works" works 1
	ok "$name: and has all data" is_complete 1
}

check_restore() { # HOST SOURCE DESCRIPTION CHECK
	ok "$name: $3 starts a cluster" new_host "$1" --from "$2"
	ok "$name: which works" works "$1"
	ok "$name: and has all data" "$4" "$1"
}

check_mirror() {
	cp -a "$stored/archive" "$stored/mirrored"
	ok "$name: a mirror starts" new_host 6 --mirror "file://$stored/mirrored"
	wait_for 6 test -e "$(host 6)/config/last"
	ok "$name: and has all data" is_complete 6
	# It waits some seconds for the old cluster, so the other checks run meanwhile.
	gov promote --yes --state "$(state 6)" &> "$tmp/promoted" &
	promotion=$!
}

check_promotion() {
	ok "$name: the mirror is promoted" wait "$promotion"
	cluster start 6
	ok "$name: the promoted host works" works 6
	ok "$name: and has all data" is_complete 6
}

releases=$GOV_SRC/tests/releases
is "$(stored_names | cut -d. -f1 | uniq)" "$(grep -o '^[0-9]\+' "$releases" | uniq)" \
    'each format is recorded'
like "$(stored_names)" "*$(tail -n 1 "$releases" | tr ' ' .)*" 'and so is the last release'

for name in $(stored_names); do
	[[ $name == ${STORED:-*}.* ]] || continue
	unpack "$name"
	check_state
	unpack "$name"
	! has_archive || check_mirror
	check_recovery
	has_history || continue
	check_restore 3 "$stored/backup.tar" 'a backup' has_tree
	check_restore 4 "$stored/history.backup" 'a backup with history' is_complete
	has_archive || continue
	check_restore 5 "file://$stored/archive" 'an archive' is_complete
	check_promotion
done
done_testing
