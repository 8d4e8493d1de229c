#!/usr/bin/env bash
# gov restore --from, where the differences exceed one commit and history lacks the contents.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock jq python3 setfacl setpriv
CLUSTER_CONF='max_file = 4M' cluster_up 1
install -D "$GOV" "$tmp/bin/gov" # the build directory may be closed to other users
top=$(host 1)/config
d=$top/app
mkdir -p "$d/sub" "$top/many" "$top/own"
head -c 4M /dev/urandom | tee "$d/sub/largest" "$top/largest" "$top/own/largest" > "$tmp/largest"
echo '{}' | tee "$top/own/small" > "$d/a.json"
setfattr -n gov.check -v '*.json: json' "$d"
chmod 400 "$top/own/small"
chown -R 4001:4002 "$top/own"
mkdir "$tmp/many"
(cd "$tmp/many" && seq 2100 | xargs touch && echo x > ./1)
gov apply "$tmp/many" "$top/many" > /dev/null
gov backup -m "$(host 1)" "$tmp/backup.tar" > /dev/null
forget() { gov forget -f "$top" 2> /dev/null; }
restore() { forget && gov restore --from "$tmp/backup.tar" "$@" > /dev/null; }
leftovers() { find "$top" -maxdepth 1 -name '.gov-restore-*'; }

echo x > "$top/largest"
ok "a file of the largest size is restored" restore "$top/largest"
ok "... whole" cmp "$tmp/largest" "$top/largest"
before=$(rev 1)
gov restore --from "$tmp/backup.tar" "$top/largest" > /dev/null
is "$(rev 1)" "$before" "... and repeating the restore commits nothing"

gov rm -r "$top/many"
restore "$top/many/7"
is "$(ls "$top/many")" 7 "a file is restored with its missing directory"
gov rm -r "$top/many"
like "$(gov restore -n --from "$tmp/backup.tar" "$top/many" 2>&1; echo "exit $?")" \
    '*many/*exit 0' "the dry run of a large restore succeeds, and lists the changes"
ok "a deleted directory with many files is restored" restore "$top/many"
is "$(find "$top/many" -type f | wc -l)" 2100 "... with all of them"

echo x > "$d/sub/largest"
gov quota "$d/sub" --bytes 1M
setfacl -d -m u:4003:rwx "$top"
like "$(restore "$d" 2>&1)" '*quota*' "a quota limits the restore"
is "$(cat "$d/sub/largest"; leftovers)" x "... which changes nothing"
gov quota "$d/sub" --bytes 5M
forget
like "$(gov restore -n --from "$tmp/backup.tar" "$d" 2>&1; echo "exit $?")" \
    '*sub/largest: changed*a copy would replace it*exit 0' "a dry run announces an exchange"
ok "within the quota, the restore succeeds" restore "$d"
ok "... with the old content" cmp "$tmp/largest" "$d/sub/largest"
is "$(gov quota --json "$d/sub" | jq -s '.[0].bytes_limit')" $((5 << 20)) "... and the quota"
is "$(gov attr "$d")" 'gov.check = *.json: json' "... and the rule, but no inherited ACL"
rm "$top/largest"
ok "a file of the largest size is restored below a default ACL" restore "$top/largest"
is "$(cmp "$tmp/largest" "$top/largest" 2>&1; getfacl -sp "$top/largest"; leftovers)" "" \
    "... whole, and without that ACL"
rm "$d/sub/largest"
setfacl -d -m u:4003:rwx "$d/sub"
ok "so is one in a directory with a quota" restore "$d/sub/largest"
setfacl -k "$top" "$d/sub"

echo x > "$d/sub/largest"
exec 7< "$d/a.json" && flock 7
like "$(restore "$d" 2>&1)" '*locked file*' "L1: the exchange does not replace a locked file"
flock -u 7
mkdir "$d/keys" && setfattr -n gov.keep -v off "$d/keys" && echo key > "$d/keys/new"
like "$(restore "$d" 2>&1)" '*keys/new*permanently delete*' "S3: nor delete a file without history"
rm -r "$d/keys"
setfattr -n gov.approve -v 1 "$d/sub"
like "$(restore "$d" 2>&1)" '*needs approval*' "R2: the exchange does not bypass an approval rule"
setfattr -n gov.check -v '*.json: json, largest: nonempty' "$d"
like "$(restore --break-glass -m outage "$d" 2>&1)" '*other validators*' \
    "R1: nor validators that are newer than the backup"
is "$(cat "$d/sub/largest"; leftovers)" x "... and neither attempt changes anything"

mkdir -p "$top/guarded/sub"
cp "$tmp/largest" "$top/guarded/sub/a"
cp "$tmp/largest" "$top/guarded/sub/b"
setfattr -n gov.guard -v /locks/db "$top/guarded/sub" "$top/guarded"
gov backup -m "$(host 1)" "$tmp/guarded.tar" > /dev/null
setfattr -x gov.guard "$top/guarded/sub" "$top/guarded"
rm -r "$top/guarded"
forget
ok "a copy brings its guards" gov restore --from "$tmp/guarded.tar" "$top/guarded" > /dev/null
nok "L5: which then apply" rm "$top/guarded/sub/a" 2> /dev/null

chmod 644 "$tmp/backup.tar"
chmod 1777 "$top"
rm "$top/own"/*
forget
ok "an ordinary user restores a directory" setpriv --reuid 4001 --regid 4001 --groups 4002 \
    "$tmp/bin/gov" restore --from "$tmp/backup.tar" "$top/own" > /dev/null
is "$(stat -c '%a %u:%g' "$top/own/small"; leftovers)" '400 4001:4002' "... with modes and groups"
done_testing
