#!/usr/bin/env bash
# H1: the recipe "Multi-file transactions" reads all files from one revision.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
patient_up 1
A=$(host 1)
placeholders=([/gov/]=$A/)
cd "$tmp" || exit
mkdir config
run_on() { eval "$2"; }

release() {
	echo "$1" | tee "$tmp/config/a" > "$tmp/config/b"
	(cd "$tmp" && guide_run a "$(guide_blocks recipes.md 'Multi-file transactions' |
	    awk -F '\t' '$2 == 1 { print $4 }')")
}
# across_release VERSION: reads one file before that release, and the other after it.
across_release() { cat a && release "$1" && cat b; }

ok 'the files are applied' release 1
cd "$A/config/app" || exit
is "$(across_release 2 | xargs)" '1 2' 'a reader of the current files mixes two releases'
follow recipes.md 'Multi-file transactions' 2
is "$(across_release 3 | xargs)" '2 2' "a reader in the revision's directory does not"
cd "$GOV_SRC" || exit
done_testing
