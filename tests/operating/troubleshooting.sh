# troubleshooting.sh: compares docs/troubleshooting.md with real failures.  Source it after lib.sh.
#
# The test sets $path, which stands for the page's PATH, and GOV_STATE.
# shellcheck shell=bash disable=SC2154

export LC_ALL=C

# entry HEADING: selects the entry that the other functions check.
entry() {
	heading=$1
	entry_text=$(awk -v h="$1" '/^##+ / { sub(/^#+ /, ""); inside = $0 == h } inside' \
	    "$GOV_SRC/docs/troubleshooting.md" | tr -s ' \n' ' ')
	[ -n "$entry_text" ] || result 1 "the page has the entry '$1'"
}

entry_has() { [[ $entry_text == *"$1"* ]] || result 1 "the entry '$heading' has $1"; }

# provoke CAUSE COMMAND...: the command fails, and prints the entry's heading.
provoke() {
	"${@:2}" &> "$tmp/out"
	like "$?: $(< "$tmp/out")" "[1-9]*: *$heading*" "$heading: $1"
}

# as_printed COMMAND: runs a command that the entry contains.  Its output is in $tmp/out.
as_printed() {
	local line=${1//\/gov/${GOV_STATE%/state}/gov}
	entry_has "\`$1\`"
	eval "${line//PATH/$path}" &> "$tmp/out"
}

# shows COMMAND TEXT: the command prints the text that the entry quotes.
shows() {
	entry_has "\"$2\""
	as_printed "$1"
	like "$(< "$tmp/out")" "*$2*" "$1 shows '$2'"
}
why() { shows 'gov why PATH' "$1"; }

remedy() {
	as_printed "$1" || { diag "$(< "$tmp/out")"; false; }
	result $? "remedy: $1"
}

# Unlike a redirection, tee reports an error from close(2).
save() { tee "$path" <<< "${1:-1}" > /dev/null; }
saves() { ok 'then a save succeeds' wait_for 5 save "$@"; }
