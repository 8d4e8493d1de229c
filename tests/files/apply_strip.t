#!/usr/bin/env bash
# gov apply changes the files that a patch names, or nothing.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need git patch
patient_up 1
A=$(host 1)
d=$A/config/app
mkdir -p "$d/staging" "$A/config/other"
wait_for 5 setfattr -n gov.freeze -v '2020-01-01 - 2020-01-02' "$d" # needs the feature level
cd "$tmp" || exit

reset() { echo old | tee "$d/db" > "$d/staging/db"; }
contents() { cat "$d/db" "$d/staging/db" | xargs; }
change() { printf '%s\n' "--- $1" "+++ $2" '@@ -1 +1 @@' -old +new > p; }
apply() { gov apply "$@" > out 2> err; }

while read -r old new; do
	reset
	change "$old" "$new"
	ok "$old -> $new applies" apply p "$d"
	exits 1 "and fails the second time" apply p "$d"
	is "$(contents)" 'old new' "only the named file changed"
done <<-EOF
	a/staging/db b/staging/db
	staging/db staging/db
	./staging/db.orig ./staging/db
	/srv/v1/staging/db /srv/v2/staging/db
	a/config/app/staging/db b/config/app/staging/db
	"a/st\141ging/db" "b/st\141ging/db"
	$d/staging/db db.new
EOF

reset
change x/y/staging/db z/staging/db
exits 1 "names of different depth are rejected" apply p "$d"
like "$(cat err)" '*-p N*' "with advice"
change a/etc/app/staging/db b/etc/app/staging/db
exits 1 "the level is not searched for" apply p "$d"
ok "-p sets the level" apply -p3 p "$d"
is "$(contents)" 'old new' "and the right file changes"

reset
cp -r "$d" v1 && cp -r "$d" v2 && echo new > v2/staging/db
diff -rc v1 v2 > p
ok "a context diff applies" apply p "$d"
is "$(contents)" 'old new' "to the named file"

before=$(gov sync "$d")
echo x > "$d/new file ü"
gov diff "$before" "$d" > p
rm "$d/new file ü"
ok "the output of gov diff applies to its own directory" apply p "$d"
ok "and creates the file there" test -f "$d/new file ü"
exits 1 "another directory needs -p" apply p "$A/config/other"
is "$(ls "$A/config/other")" '' "and stays empty"

git init -q v2 && git -C v2 add . && tree=$(git -C v2 write-tree)
mkdir v2/prod && git -C v2 mv db prod/main
git -C v2 diff --cached -M "$tree" > p
ok "a git rename applies" apply p "$d"
ok "into a new directory" test -f "$d/prod/main" -a ! -e "$d/db"
done_testing
