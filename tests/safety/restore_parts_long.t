#!/usr/bin/env bash
# S1: gov restore --parts opens a directory only after the newer files in it are gone.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need setfacl

fresh app
mkdir -m 755 "$d/mode"
install -d -m 700 -o 4801 "$d/owner"
install -d -m 750 -g 4801 "$d/group"
mkdir -m 750 "$d/acl" && setfacl -m u:4801:rx "$d/acl"
good=$(rev 1) before=$(getfacl -pnR "$d" | sort)
chmod 700 "$d/mode" && chown 0:0 "$d/owner" "$d/group" && setfacl -x u:4801 "$d/acl"
echo secret | tee "$d"/{mode,owner,group,acl}/key > /dev/null
for part in x y z; do
	mkdir -p "$part/$part" && (cd "$part/$part" && seq 1400 | xargs touch)
	quiet gov apply "$part" "$d"
done
first=$(rev 1)
ok "the restore succeeds" quiet gov restore --parts --with-access --to "$good" "$d"
said '*by * revisions*' "in several revisions"
is "$(getfacl -pnR "$d" | sort)" "$before" "and brings the old access back"
for name in mode owner group acl; do
	is "$(for r in $(seq "$first" "$(rev 1)"); do
		as 4801 4801 cat "$mount/.gov/rev/$r/config/app/$name/key" 2> /dev/null || :
	done)" '' "S1: no revision shows a newer secret because of the directory's $name"
done
done_testing
