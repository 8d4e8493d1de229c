#!/usr/bin/env bash
# gov blame credits the first lines of a file that was created empty, in a commit of its own.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setpriv
patient_up 1
umask 022
install "$GOV" "$tmp/gov"
cd "$(host 1)/config" || exit
as_user() { setpriv --reuid 7001 --regid 7001 --clear-groups "$tmp/gov" "$@"; }

# credits DESCRIPTION SCRIPT: the script creates the file $f, and ends by writing its only line
n=0
credits() {
	local f=file$((++n)) written
	eval "$2"
	written=$(gov sync .)
	is "$(gov blame "$f" | cut -d' ' -f1)" "$written" "$1"
	is "$(as_user blame "$f" | cut -d' ' -f1)" "$written" "$1, for an ordinary user"
}

credits 'a write after touch' 'touch "$f"; echo a > "$f"'
credits 'an append after chmod' ': > "$f"; chmod 664 "$f"; echo a >> "$f"'
credits "the creator's write after fsync" '{ sync "$f"; echo a; } > "$f"'
cd / || exit
done_testing
