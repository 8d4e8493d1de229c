#!/usr/bin/env bash
# gov forget erases what a path held before one of its directories was replaced.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 1
config=$(host 1)/config

# plant DIR: writes a secret and a neighbor below DIR, and sets $past to that state of DIR.
plant() {
	mkdir -p "$config/$1/sub"
	echo public > "$config/$1/sub/other"
	past=$(host 1)/.gov/rev/$(echo secret | gov put --print-rev "$config/$1/sub/db")/config/$1
}
forget() { gov forget -f "$config/$1" 2> "$tmp/out"; }
retained() { cat "$past/sub/db" "$past/sub/other" 2> /dev/null | xargs; }

plant recreated
rm -r "$config/recreated"
mkdir -p "$config/recreated/sub"
echo clean > "$config/recreated/sub/db"
is "$(retained)" 'secret public' "history has the files of a deleted directory"
forget recreated/sub/db
is "$(retained)" public "only the named file is erased from a recreated directory"
ok "a name that only the old directory had can be forgotten" forget recreated/sub/other
is "$(retained)" '' "... and is erased"
exits 1 "a name that never existed is an error" forget recreated/sub/typo

plant swapped
mv "$config/swapped" "$config/old"
later=$(echo first | gov put --print-rev "$config/old/later")
mkdir "$config/new"
mv "$config/new" "$config/swapped"
rm -r "$config/old"
forget swapped
is "$(retained)" '' "forgetting a directory covers its predecessor"
is "$(cat "$(host 1)/.gov/rev/$later/config/old/later")" first \
    "... except files that were never under that path"
done_testing
