#!/usr/bin/env bash
# Beside the last release, a restore that withholds access still brings all content back.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need_release
new=$GOVFSD
GOVFSD=$release/govfsd patient_up 3
wait_for 10 uses_newest_level 1 "$release"
cluster kill 1
GOVFSD=$new cluster start 1
cluster ready 60 || bail_out 'the mixed cluster accepts no writes'
export GOV_STATE=$DIR/1/state
app=$(host 1)/config/app
files() { (cd "$1" && stat -c %a conf key && cat conf key) | xargs; }

mkdir "$app" && echo good > "$app/conf" && (umask 077 && echo secret > "$app/key")
good=$(gov sync "$app")
gov backup -m "$(host 1)" "$tmp/backup.tar" > /dev/null
for source in "--to=$good" "--from=$tmp/backup.tar"; do
	echo bad | tee "$app/conf" > "$app/key"
	chmod 640 "$app/conf" && chmod 644 "$app/key"
	like "$(gov restore "$source" "$app" 2>&1; echo "exit $?")" '*would regain access*exit 1' \
	    "${source%=*}: access is withheld"
	sync_host "$(host 2)"
	is "$(files "$(host 2)/config/app")" '640 600 good secret' \
	    'S1: the content returns, and an opened key is closed again'
done
ok 'both releases have the same tree' wait_for 5 same 1 2 3
done_testing
