#!/usr/bin/env bash
# A gov apply that lacks permission names the path, in a real run and in a dry run.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setpriv
patient_up 1
umask 022
install "$GOV" "$tmp/gov"
as_user() { setpriv --reuid 7001 --regid 7001 --clear-groups "$tmp/gov" "$@"; }

# refused PATH DESCRIPTION SCRIPT [OPTION...]: the script changes the checkout, and $app
n=0
refused() {
	local app checkout=$tmp/checkout$((++n)) before
	app=$(host 1)/config/app$n
	mkdir -p "$checkout/sub" && echo 1 | tee "$checkout"/{a,m,sub/f,z} > /dev/null
	cp -r "$checkout" "$app" && chown -R 7001:7001 "$app"
	echo 2 | tee "$checkout"/{a,z} > /dev/null
	(cd "$checkout" && eval "$3")
	before=$(rev 1)
	like "$(as_user apply --dry-run "${@:4}" "$checkout" "$app" 2>&1 > /dev/null)" \
	    "*app$n/$1: *refused*" "a dry run names $2"
	like "$(as_user apply "${@:4}" "$checkout" "$app" 2>&1; echo "exit $?, $(rev 1)")" \
	    "*app$n/$1: *exit 1, $before" 'so does the real run, which changes nothing'
}

# shellcheck disable=SC2016
{
	refused m "another user's file" 'echo 2 > m; chown 0 "$app/m"'
	refused sub/new "a new file in another user's directory" 'touch sub/new; chown 0 "$app/sub"'
	refused sub/f 'a file that cannot be deleted' 'rm sub/f; chown 0 "$app/sub"' --delete
	refused m 'a file whose mode cannot be changed' \
	    'chmod +x m; chown 0 "$app/m"; chmod 666 "$app/m"' --delete
}
done_testing
