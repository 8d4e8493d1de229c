#!/usr/bin/env bash
# Programs written for the last release keep working.  The steps in tests/compat/steps run against
# that release, against this build, and with that release's gov against this build's govfsd.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/upgrades.sh
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need curl git jq python3 setfattr setpriv tar
need_release
make_tmp
transcript() { python3 "$GOV_SRC/tests/compat/transcript.py" "$@"; }

# record NAME GOV_DIRECTORY GOVFSD_DIRECTORY: every run has the same paths and first revision
record() {
	local GOV=$2/gov GOVFSD=$3/govfsd link
	patient_up 1
	wait_for 10 uses_newest_level 1 "$3" || bail_out "the feature level is not raised"
	GOV=$3/gov cluster add observer no-mount > /dev/null # an older gov could not join
	wait_for 10 grep -qx online "$(host 1)/nodes/h2/state"
	link=$(cluster web 1) || bail_out "there is no console"
	install -d -m 1777 "$tmp/work"
	install -D -t "$tmp/work/bin" "$GOV" # other users may not be able to reach the build
	(cd "$tmp/work" && M=$(host 1) S=$(state 1) N=$(state 2) LINK=$link HOST_GOV=$3/gov \
	    PATH=$tmp/work/bin:$PATH transcript record > "$tmp/$1.json") || bail_out "the steps did not run"
	cluster down
	rm -rf --one-file-system "$DIR" "$tmp/work"
}

# judge LABEL TRANSCRIPT_COMMAND...: one result for each section of the steps
judge() {
	local verdict text
	transcript "${@:2}" > "$tmp/verdicts" || bail_out "the transcripts cannot be compared"
	while IFS=$'\t' read -r verdict text; do
		if [ "$verdict" = '#' ]; then diag "$text"; else result "$verdict" "$1: $text"; fi
	done < "$tmp/verdicts"
}

record old "$release" "$release"
judge "the steps work in the last release" expect "$tmp/old.json"
record new "$GOV_BUILD" "$GOV_BUILD"
judge "this build" compare "$tmp/old.json" "$tmp/new.json"
record mixed "$release" "$GOV_BUILD"
judge "the last release's gov with this govfsd" compare "$tmp/old.json" "$tmp/mixed.json"
done_testing
