#!/usr/bin/env bash
# A default backup has the tree as the pending timed rollbacks leave it, and --keep deletes nothing
# on a host that may be outdated.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr jq setfacl zstd
cluster_up 2
cd "$tmp" || exit
umask 022
quiet() { "$@" &> "$tmp/out"; }
d=$(host 1)/config/app
describe() (
	cd "$1" && find . -printf '%p %y %m %U %l\n' | sort && grep -r . | sort &&
	    find . ! -type l | sort | xargs getfattr -d -m '^user|posix_acl'
)

mkdir -p "$d"/{gone/deep,to_file}
for name in edited later run to_dir gone/{a,deep/b,z} to_file/f kept; do echo old > "$d/$name"; done
ln "$d/edited" "$d/twin" && ln -s kept "$d/link"
chmod 600 "$d/gone/a" && setfattr -n user.a -v 1 "$d/gone/a" && setfacl -m u:4701:r "$d/run"
cp -r "$d" work
(cd work && rm -r gone to_dir to_file && mkdir -p new/deep shared to_dir && chmod +x run &&
    ln -sfn edited link && echo new | tee edited twin later new/deep/f shared/f to_dir/f > to_file)
ok 'a temporary change of every kind' quiet gov apply --delete --for 1h work "$d"
first=$(gov log -n 1 --json "$d" | jq .rev)
echo permanent | tee "$d/later" > "$d/shared/other"
echo new | quiet gov put --confirm 1h "$d/new/second"
second=$(gov log -n 1 --json "$d" | jq .rev)
echo confirmed | quiet gov put --confirm 1h "$d/kept" && quiet gov confirm "$d/kept"

ok 'a backup' quiet gov backup --mount "$(host 1)" backup.tar
ok 'which is intact' quiet gov backup --verify backup.tar
is "$(cat "$d/edited")" new 'leaves the change in force'
mkdir unpacked && tar -C unpacked --xattrs --xattrs-include='*' -xpf backup.tar 2> /dev/null
for rev in "$second" "$first"; do
	quiet gov confirm --undo --rev "$rev" "$(host 1)"
done
is "$(cat "$d"/{edited,later,kept} | xargs)" 'old permanent confirmed' 'the real rollbacks run'
is "$(describe unpacked/config/app)" "$(describe "$d")" 'the backup has exactly their result'
expected=$(describe "$d")
rm -r "$d"
quiet gov restore --from backup.tar "$d"
is "$(describe "$d")" "$expected" 'and so has a restore from it'

mkdir daily
touch daily/govfs-20200101-000000.{tar.zst,history}
keep() { quiet gov backup --mount "$(host 1)" --keep 1 "$@" daily; }
cluster kill 2
exits 1 'S2: without a quorum, --keep fails' keep
like "$(cat out)" '*no older backup was deleted*' 'and says why'
exits 1 'also with --history' keep --history
is "$(find daily -type f | wc -l)" 4 'but writes the backups, and keeps the older ones'
ok 'a backup without --keep succeeds' quiet gov backup --mount "$(host 1)" daily
cluster start 2
wait_for 10 quiet gov sync "$d"
ok 'with a quorum, --keep succeeds' keep
is "$(find daily -name '*.tar.zst' | wc -l)" 1 'and deletes the older backups'
done_testing
