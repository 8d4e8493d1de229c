#!/usr/bin/env bash
# gov apply widens no access, takes patches as people save them, and reports what it leaves out.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfacl git jq
patient_up 1
d=$(host 1)/config/app
mkdir "$d"
cd "$tmp" || exit
apply() { gov apply "$@" "$d" &> "$tmp/out"; }
modes() { (cd "$d" && stat -c %a "$@" | xargs); }

mkdir -p source
mkdir -m 700 source/certs
install -m 600 /dev/stdin source/certs/key <<< secret
apply source
is "$(modes certs certs/key)" '700 600' "new files are as private as their source"
printf '%s\n' 'diff --git a/certs/key b/certs/key' 'old mode 100644' 'new mode 100755' | apply -
is "$(modes certs/key)" 700 "a chmod +x patch adds no reader"
(umask 077 && printf '%s\n' 'diff --git a/new b/new' 'new file mode 100644' | apply -)
is "$(modes new)" 600 "a patch's new file obeys the umask"
setfacl -m u:4001:rw "$d/new"
acl=$(getfacl -pc "$d/new")
printf '\xef\xbb\xbf%s\n%s\n%s\n' 'diff --git a/new b/moved' 'rename from new' 'rename to moved' |
    apply -
is "$(getfacl -pc "$d/moved")" "$acl" "a rename keeps the ACL, even after a byte-order mark"

printf 'a\n\nb\n' > "$d/unix"
printf 'a\r\n\r\nb\r\n' > "$d/dos"
for name in unix dos; do
	printf '%s\r\n' "--- a/$name" "+++ b/$name" '@@ -1,3 +1,3 @@' ' a' '' '-b' '+c'
done | apply -
is "$(cat "$d/unix" "$d/dos")" $'a\n\nc\na\r\n\r\nc\r' "a CRLF patch keeps each file's line ends"
printf -- '--- a/unix\n+++ b/unix\n@@ -3 +3 @@\n-c\n+d' > cut.patch
exits 1 "a patch without its last newline may be truncated" apply cut.patch
like "$(cat out)" '*last line lacks a newline*' "... and the error says so"

git init -q repo
commit() { git -C repo add -A && git -C repo -c user.name=a -c user.email=a@b commit -qm "$1"; }
seq 20 | tee "$d/first" > repo/first && commit base
seq 21 > repo/first && commit $'longer\n\nOnly in staging: for now'
cp repo/first repo/second && commit copy
git -C repo format-patch -C --find-copies-harder --stdout HEAD~2 > series.patch
ok "a series applies, whatever its commit messages say" apply series.patch
ok "... and a copy includes the earlier commits" cmp repo/second "$d/second"

mkdir -p hollow/sub
exits 1 "--delete refuses a source that has only directories" apply --delete hollow
apply --delete source
like "$(cat out)" '*deleted 5 files*' "--delete counts the deleted files"

mkdir timed && echo new | tee timed/a > timed/b
apply --confirm 1h timed
echo later > "$d/a"
result=$(gov confirm --undo --json "$d" 2> /dev/null; echo "$?")
is "$(jq -sc '[.[0].refusal, (.[0].skipped[] | .path, .refusal), .[1]]' <<< "$result")" \
    '["incomplete","config/app/a","changed_since",1]' "a rollback that skips a file fails"
is "$(cd "$d" && echo ?)" a "... after it has rolled back the others"

before=$(rev 1)
gov ttl "$d/a" 1h > /dev/null
exits 1 "so does a restore that skips a TTL file" gov restore --to "$before" "$d/a" 2> out
like "$(cat out)" '*/config/app/a: skipped: *TTL*' "... which it names"

echo "echo edited > \"\$1\" && kill -9 $(cluster pid 1)" > editor
echo original > "$d/f"
TMPDIR=$tmp VISUAL="sh $tmp/editor" gov edit "$d/f" 2> out
is "$(cat "$(sed -n 's/^gov: your edits are saved in //p' out)")" edited \
    "gov edit says where the edits are if govfsd has died meanwhile"
done_testing
