#!/usr/bin/env bash
# gov apply --delete, tar files and git patches; and the same commands without a mount.
# shellcheck source=tests/lib.sh disable=SC2317,SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need git tar setfattr unshare
unset VISUAL
patient_up 1
M=$(host 1)
d=$M/config/app
mkdir -p "$d/old/deep" "$d/was_dir"
wait_for 5 setfattr -n gov.check -v '*.json: json' "$d"
cd "$tmp" || exit
apply() { env PATH=/nonexistent "$GOV" apply "$@" > out 2> err; }
equal() { diff -r --no-dereference -x .git -x alive repo "$d" >&2; }

git init -q repo && mkdir repo/was_file repo/gone
seq 20 | tee repo/{main,was_dir,was_file/f,gone/f,run,é} "$d"/{old/deep/f,was_dir/f,was_file} \
    repo/$'caf\xe9' > "$d/main"
chmod +x repo/run && ln -s main repo/link && chmod 600 "$d/main"
touch "$d/alive" && gov ttl "$d/alive" 1h > out
before=$(gov sync "$M")
ok "--delete needs no other program" apply --delete repo "$d"
ok "the directory equals the checkout" equal
is "$(rev 1)" $((before + 1)) "after one revision"
ok ".git is not copied, and a TTL file stays" test ! -e "$d/.git" -a -e "$d/alive"
is "$(stat -c %a "$d/main" "$d/run" | xargs)" '600 755' "only the executable bit is copied"
apply --delete repo "$d"
like "$(cat out)" '*nothing to change' "a second run changes nothing"
ln repo/main repo/hard
for format in gnu pax; do
	gov restore --to "$before" "$d" > out
	ok "a compressed $format tar file" apply --delete - "$d" < <(tar -czH $format -C repo .)
	ok "has the same effect" equal
done

before=$(rev 1)
mkdir empty
exits 1 "an empty source is refused" apply --delete empty "$d"
exits 1 "so is a tar file cut between members" apply --delete - "$d" \
    < <(tar -c -C repo main run | head -c 1024)
exits 1 "and a name with .." apply - "$d" < <(tar -cP -C empty ../repo/main)
echo '{' > empty/bad.json
exits 1 "a dry run fails on invalid content" apply -n empty "$d"
like "$(cat out err)" '*+{*validator json*' "and shows the diff and the error"
is "$(rev 1)" "$before" "none of these changes anything"

git -C repo add . && tree=$(git -C repo write-tree)
(cd repo && rm -r gone && ln -sf run link && chmod -x run && : > new && printf x >> é &&
    mv was_dir 'a b' && sed -i 's/^3$/c/; s/^18$/r/' main && git add .)
ok "a git patch with every kind of change" apply - "$d" < <(git -C repo diff --cached "$tree")
ok "gives the same files as git" equal
ok "and the same mode" test ! -x "$d/run"

mkdir template "$M/config/checked" && echo 'port=@PORT@' > template/a
echo other > "$M/config/checked/b"
checked() { gov apply "$@" template "$M/config/checked" > out 2> err; }
fill='sed -i s/@PORT@/80/ a && chmod 750 a'
checked -n --check "$fill"
like "$(cat out)" '*+port=80*' "a dry run shows the edits of the --check command"
ok "a --check command may edit the copy" checked --check "$fill && touch log && echo x > b"
is "$(cat "$M/config/checked/a") $(stat -c %a "$M/config/checked/a")" 'port=80 750' \
    "the checked content and mode are committed"
is "$(ls -m "$M/config/checked") $(cat "$M/config/checked/b")" 'a, b other' \
    "files outside the change are not"
like "$(cat err)" '*config/checked/b: *not committed*' "a warning names the discarded edit"
checked --check "$fill"
like "$(cat out)" '*nothing to change' "a second run of the same command changes nothing"
nok "a command that renames a file of the change fails" checked --check 'mv a c'
is "$(cat "$M/config/checked/a")" port=80 "and the unchecked content is not committed"

mkdir -p root/{zk,etcd} && echo 1 | tee root/zk/k > root/etcd/k
before=$(rev 1)
ok "the target can be the root" gov apply --delete --check 'test -f zk/k' root "$M" > out
is "$(rev 1) $(cat "$M"/{zk,etcd}/k | xargs)" "$((before + 1)) 1 1" "to span gateway spaces"
ok "other top-level directories stay" equal

socket_only() {
	GOV_STATE=$(state 1) unshare -m sh -c 'umount -l "$0" && exec "$@"' "$M" gov "$@" \
	    > out 2> err
}
mount_only() {
	unshare -m sh -c 'mount -t tmpfs none "$0" && exec "$@"' "$(state 1)" gov "$@" \
	    --mount "$M" > out 2> err
}
main() { sync_host "$M" && cat "$d/main"; }
id=0
for gov in socket_only mount_only; do
	ok "$gov: put" $gov put -m "by $gov" "$d/main" <<< 1
	like "$(gov log -n 1 "$d/main")" "*by $gov*" "$gov: with a message"
	exits 4 "$gov: a conditional put" $gov put --if-rev 0 "$d/main" <<< 9
	EDITOR='sed -i s/1/2/' $gov edit "$d/main"
	is "$(main)" 2 "$gov: edit"
	$gov restore "$d/main"
	is "$(main)" 1 "$gov: restore"
	rm "$d/main" && $gov undelete "$d/main"
	is "$(main)" 1 "$gov: undelete"
	touch "$d/extra" && setfattr -n gov.approve -v 1 "$d"
	exits 9 "$gov: apply proposes" $gov apply --delete repo "$d"
	$gov proposals $((++id))
	like "$(cat out)" '*extra is removed*+20*' "$gov: the proposal is shown"
	SUDO_USER=nobody $gov approve $id && sync_host "$M"
	ok "$gov: approve" equal
	setfattr -x gov.approve "$d"
done

echo kept > "$d/main"
gov restore --confirm 1h "$d/main" > out 2> err
ok "a restore can have a timed rollback" equal
gov confirm --undo "$d" > out
is "$(main)" kept "which undoes it"

setfattr -n gov.keep -v off "$d" && echo 1 | tee "$d/main" > "$d/extra"
ok "a directory without history can be synchronized" apply --delete repo "$d"
ok "with the same result" equal
done_testing
