#!/usr/bin/env bash
# The binary archive on systems that did not build it: Debian 11's libraries with glibc 2.34,
# and a minimal Debian 13.  in_root.sh has the checks.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/portable/archive.sh"
. "$GOV_SRC/tests/portable/roots.sh"
[ "$(uname -m)" = x86_64 ] || skip_all 'the test systems are amd64'
need micromamba
need_archive
need_package
"$GOV_SRC/examples/deps" clients

for name in old debian13; do
	need_root $name
	unshare --net --mount bash "$GOV_SRC/tests/portable/in_root.sh" "$root" "$archive" \
	    "$client_archive" "$package" > "$tmp/results" {tap_out}>&- {tap_err}>&-
	while read -r line; do
		case $line in
		ok*) result 0 "$name: ${line#* - }" ;;
		not*) result 1 "$name: ${line#* - }" ;;
		esac
	done < "$tmp/results"
	ok "$name: all checks have run" grep -q '^1\.\.[1-9]' "$tmp/results"
done
done_testing
