# stored.sh: the data of earlier releases in tests/compat/stored.  Source it after lib.sh.
#
# FORMAT.COMMIT.tar.zst holds what that release wrote:
#
#   c/1          A voter that stopped cleanly.  Its database lacks the last entries of its log.
#   c/2          The other voter.  It was killed, and has lost its database.
#   backup.tar   A backup, and history.backup one with history; not in format 1.
#   archive      An archive, and its archive.key; not in formats 1 and 2.
#   revisions    Revisions of the history; `versions` has a line "N REVISION" for each small write.
#   tree         The output of describe_tree on that release, and `history` of describe_history.
# shellcheck shell=bash disable=SC2034,SC2154

has_history() { [ "$format" -ge 2 ]; }
has_archive() { [ "$format" -ge 3 ]; }

# describe_files DIRECTORY...: names, metadata, attributes and contents
describe_files() {
	{
		find "$@" -mindepth 1 -printf '%p %y %m %U:%G %l\n' &&
		    find "$@" -type f -printf '%p %n %T@\n' -exec sha256sum {} + &&
		    getfattr -hR -d -e hex -m '^user\.note$|^system\.posix_acl' "$@" |
		    awk '/^# file/ { file = $0; next } NF { print file, $0 }'
	} | LC_ALL=C sort
}
describe_tree() (cd "$(host "$1")" && describe_files config)
describe_history() (
	local revisions
	mapfile -t revisions < "$stored/revisions"
	cd "$(host "$1")/.gov/rev" || exit
	describe_files "${revisions[@]/%//config}"
	awk '{ print $2 "/versions/f" $1 % 10 }' "$stored/versions" | xargs grep -m 1 -H ''
	gov log -a --json "$(host "$1")/config" |
	    jq -c "select(.rev >= ${revisions[0]} and .rev <= ${revisions[-1]}) | [.rev, .time]"
)

# stored_names: FORMAT.COMMIT of each recording, oldest first
stored_names() { basename -s .tar.zst "$GOV_SRC"/tests/compat/stored/*.tar.zst | sort -n; }

# unpack FORMAT[.COMMIT]: replaces the cluster by that release's two voters, which do not run yet.
# Sets $format, and $stored to the directory with the other files.
unpack() {
	local files=("$GOV_SRC/tests/compat/stored/$1".*tar.zst)
	make_tmp
	pace_up
	[ -z "$DIR" ] || cluster down
	format=${1%%.*} stored=$tmp/stored DIR=$tmp/c
	rm -rf --one-file-system "$stored" "$DIR"
	mkdir "$stored"
	tar -C "$stored" --zstd -xmf "${files[0]}" || bail_out "${files[0]} cannot be unpacked"
	mv "$stored/c" "$DIR"
	export GOV_ARCHIVE_KEY=$stored/archive.key
}

# unpack_below_floor: two voters of 0.10.0.  While only one runs, no release can raise their level.
unpack_below_floor() { unpack 10.f4b426ec; }

has_tree() { diff "$stored/tree" <(describe_tree "$1") >&2; }
has_old_history() { ! has_history || diff "$stored/history" <(describe_history "$1") >&2; }
