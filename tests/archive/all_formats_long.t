#!/usr/bin/env bash
# Backups, backups with history and archives of each release in tests/releases start a cluster of
# this build.  Format 1 has no backups, and format 2 no archive.  hosts/upgrade.t covers the state.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
STORE='file'
. "$GOV_SRC/tests/archive.sh"
need_mounts
need getfattr jq openssl setfattr
store_up

fill() ( # DIRECTORY
	cd "$1" && mkdir -p app/empty private && chmod 700 private || exit
	for n in $(seq 30); do echo "content $n" > "app/$n"; done
	head -c 300000 /dev/urandom > app/large
	: > 'app/nothing, with spaces'
	ln -s large app/current && ln app/large private/link
	setfattr -n user.note -v hello app/large && chown 5001:5002 app/large && chmod 640 app/large
	mv app/1 app/renamed && rm app/2
)
describe() ( # DIRECTORY
	cd "$1" && find . -mindepth 1 -printf '%p %y %m %U:%G %l\n' | sort &&
	    find . -type f -printf '%p %n %T@\n' -exec sha256sum {} + | sort && getfattr -d app/large
)
# A new cluster of an old release keeps history only once its feature level has risen.
make_history() {
	echo first > "$(host 1)/config/changed" && first_rev=$(rev 1) &&
	    echo second > "$(host 1)/config/changed" &&
	    grep -qsx first "$(host 1)/.gov/rev/$first_rev/config/changed"
}
# check_restore HOST SOURCE DESCRIPTION
check_restore() {
	ok "$label: $3 starts a cluster" new_host "$1" --from "$2"
	is "$(describe "$(host "$1")/config")" "$written" "$label: with all files and their metadata"
}
check_history() { # HOST
	is "$(cat "$(host "$1")/.gov/rev/$first_rev/config/changed")" first "$label: and its history"
}

while read -r format commit; do
	label="format $format ($commit)"
	need_release "$commit"
	GOV=$release/gov GOVFSD=$release/govfsd patient_up 1
	[ "$format" = 2 ] || GOV=$release/gov GOVFSD=$release/govfsd ships "$commit" 1
	wait_for 10 make_history
	fill "$(host 1)/config" || bail_out "$label: the files cannot be written"
	written=$(describe "$(host 1)/config")
	"$release/gov" backup -m "$(host 1)" "$tmp/$commit.tar" > /dev/null
	"$release/gov" backup --history -m "$(host 1)" "$tmp/$commit.history" > /dev/null
	[ "$format" = 2 ] || archived 1
	cluster kill 1

	check_restore 2 "$tmp/$commit.tar" 'a backup'
	check_restore 3 "$tmp/$commit.history" 'a backup with history'
	check_history 3
	if [ "$format" != 2 ]; then
		check_restore 4 "$(url "$commit")" 'an archive'
		check_history 4
	fi
	cluster down
	rm -rf --one-file-system "$DIR"
done < <(awk '$1 + 0 > 1' "$GOV_SRC/tests/releases")
done_testing
