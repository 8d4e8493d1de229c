#!/usr/bin/env bash
# Backups, as people make them: by a timer, over ssh, before a risky change; and
# what they need on the bad day: one file back, a directory, the whole tree on new
# hosts, or tar(1) alone.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr zstd jq

cluster_up 3
a=$(host 1) b=$(host 2)
mkdir "$tmp/out"

# Everything that the tree can hold, as bytes and as names.
fill() {
	python3 - "$1" <<-'PY'
	import os, sys
	top = sys.argv[1].encode()
	def put(name, data=b'', mode=0o644, **xattrs):
	    path = top + b'/' + name
	    with open(path, 'wb') as f:
	        f.write(data)
	    os.chmod(path, mode)
	    for k, v in xattrs.items():
	        os.setxattr(path, b'user.' + k.encode(), v)
	os.makedirs(top)
	put(b'a', b'hello\n', k=b'v', nul=b'\0\n=')
	put(b'empty', mode=0o600)
	put(b'big', os.urandom(1 << 20))
	put(b'odd \xff\n=%\\ \x01name', b'odd')
	put(b'-rf', b'dash')
	put('größe'.encode(), b'utf-8', 0o4755)
	put(b'n' * 255, b'long')
	deep = top
	for i in range(12):
	    deep += b'/' + b'd' * 200
	    os.mkdir(deep, 0o700)
	os.symlink(b'../no\xfe/where', top + b'/link')
	os.symlink(b'a', top + b'/relative')
	os.link(top + b'/a', top + b'/z')
	os.mkdir(top + b'/shared')
	os.chown(top + b'/shared', 12, 34)
	os.chmod(top + b'/shared', 0o3775)
	put(b'shared/theirs', b'theirs')
	os.link(top + b'/big', top + b'/shared/big')
	os.chown(top + b'/shared/theirs', 3000000000, 12)
	os.setxattr(top + b'/shared', b'user.dir', b'yes')
	os.utime(top + b'/a', ns=(1700000000123456789, 1600000000987654321))
	os.utime(top + b'/shared', ns=(1, 1500000000000000001))
	PY
}
# all_of DIR: what it holds, in lines that can be compared
all_of() {
	(cd "$1" && find . -printf '%p %y %m %U %G %n %l %T@\n' | sort
	 find . -type f -exec sha256sum {} + | sort
	 find . ! -type l -print0 | sort -z |
	    xargs -0 getfattr -h -d -m '^user' -- 2>&1)
}

alike() { diff -a "$@" > "$tmp/diff" || { diag "$(head -20 "$tmp/diff")"; false; }; }

ok 'the tree is filled' fill "$a/config/app"
touch "$a/config/app/mine"
exec 8> "$a/status/here"
setfattr -n gov.lifetime -v open /proc/self/fd/8
gov ttl "$a/status" 1h > /dev/null
echo alive > "$a/status/alive"
mkdir "$a/locks/taken" "$a/config/of"
for life in session open process ttl=1h; do
	mkdir "$a/config/of/$life"
	echo stays > "$a/config/of/$life/file"
	setfattr -n gov.lifetime -v $life "$a/config/of/$life"
done
all_of "$a/config/app" > "$tmp/before"
sync_host "$b"

# ---- while others write ----

# second is never newer than first, at any revision
write_on() {
	local i
	for ((i = 1; ; i++)); do
		echo $i > "$a/config/first"
		echo $i > "$a/config/second"
	done
}
write_on 2> /dev/null & writer=$!
wait_for 5 test -s "$a/config/second" && sync_host "$b"
one_revision() {
	gov backup -m "$b" "$tmp/moving.tar" > /dev/null || return 1
	local first second
	first=$(tar -xOf "$tmp/moving.tar" config/first) || return 1
	second=$(tar -xOf "$tmp/moving.tar" config/second) || return 1
	[ $((first - second)) = 0 ] || [ $((first - second)) = 1 ]
}
ok 'a backup shows one revision, whoever writes' habit one_revision
kill "$writer"
wait "$writer" 2> /dev/null

# ---- the file ----

ok 'it is made on any host' gov backup -m "$(host 3)" "$tmp/b.tar.zst" \
    > "$tmp/said"
like "$(cat "$tmp/said")" "$tmp/b.tar.zst: revision * of cluster *" \
    'and says what it has'
ok 'gov backup --verify needs no daemon' env -i "$GOV" backup --verify \
    "$tmp/b.tar.zst" > "$tmp/out.verify"
is "$(cat "$tmp/out.verify")" "$(cat "$tmp/said")" 'and says the same'
is "$(stat -c %a "$tmp/b.tar.zst")" 600 'only root may read it'
over_pipe() { gov backup -m "$a" - | gov backup --verify - > /dev/null; }
ok 'it goes through a pipe, as over ssh' over_pipe
ok 'GNU tar reads it' tar --xattrs -C "$tmp/out" -xpf "$tmp/b.tar.zst" \
    2> "$tmp/err"
is "$(cat "$tmp/err")" '' 'without a warning'
all_of "$tmp/out/config/app" > "$tmp/after"
ok 'and has the same' alike "$tmp/before" "$tmp/after"
is "$(find "$tmp/out/status" "$tmp/out/locks" "$tmp/out/nodes" -mindepth 1 \
    2> /dev/null)" "$tmp/out/status/alive" \
    'but not what stands for a descriptor, a lock or a host'
ok 'gov status knows its age' jq -e '.backup_age_s >= 0 and .backup_age_s < 600' \
    <<< "$(gov status --json "$(host 3)")" > /dev/null
like "$(gov status "$(host 3)")" '*backup: * ago, revision *' 'in words, too'
is "$(($(metric 3 govfs_backup_time) > 1700000000))" 1 'and so do the metrics'

# ---- a reader that doesn't read ----

mkfifo "$tmp/fifo"
gov backup -m "$a" - > "$tmp/fifo" 2> "$tmp/err" & slow=$!
exec 7< "$tmp/fifo"
wait_for 5 grep -q . <(head -c 1000 <&7 | strings)
ok 'holds up nobody' timeout 20 "$GOV" put "$a/config/meanwhile" <<< x
ok 'nor another daemon that takes over' cluster restart 1
cat <&7 > "$tmp/cut.tar"
exec 7<&-
nok 'but has no backup then' wait "$slow"
like "$(cat "$tmp/err")" '*govfsd aborted the backup*' 'and is told'
rm "$a/config/meanwhile"

# As a tape: a second backup behind half a one is none.
timeout 30 "$GOV" backup -m "$a" "$tmp/fifo" 2> "$tmp/err" & slow=$!
exec 7< "$tmp/fifo"
head -c 1000 <&7 > /dev/null
cluster restart 1
cat <&7 > /dev/null
exits 1 'so it is with a pipe that has a name' wait "$slow"
exec 7<&-

daemon() {
	python3 - "$(state 1)/control" <<-'PY'
	import json, socket, sys
	s = socket.socket(socket.AF_UNIX)
	s.connect(sys.argv[1])
	s.sendall(b'{"request":"backup"}\n')
	print(json.loads(s.makefile('rb').readline())['daemon'])
	PY
}
was=$(daemon)
is "$(daemon)" "${was:-a number}" 'a daemon says which one it is'
cluster restart 1
ok 'and the next one is another' test "$(daemon)" -ne "$was"

# Its socket stands for daemons that are replaced sooner than they make a backup.
mkdir "$tmp/short"
python3 - "$tmp/short" "$(state 1)" {tap_out}>&- {tap_err}>&- <<'PY' &
import itertools, socket, sys
door = socket.socket(socket.AF_UNIX)
door.bind(sys.argv[1] + '/control')
door.listen()
cut = itertools.count(1)
while True:
    with door.accept()[0] as c, socket.socket(socket.AF_UNIX) as real:
        line = c.makefile('rb').readline()
        if b'"backup"' in line and (n := next(cut)) != 31:
            c.sendall(b'{"ok":true,"daemon":%d}\n' % min(n, 32))
            continue
        real.connect(sys.argv[2] + '/control')
        real.sendall(line)
        real.shutdown(socket.SHUT_WR)
        c.sendall(real.makefile('rb').read())
PY
short=$!
wait_for 10 test -S "$tmp/short/control"
ok 'O9: to a file it begins anew, with thirty daemons in a row' \
    gov backup --state "$tmp/short" "$tmp/anew.tar" > /dev/null
ok 'and is whole' gov backup --verify "$tmp/anew.tar" > /dev/null
exits 1 'but not for long with one that ends each' \
    timeout 60 "$GOV" backup --state "$tmp/short" "$tmp/anew.tar" 2> "$tmp/err"
like "$(cat "$tmp/err")" '*repeatedly aborted*' 'which is said'
kill "$short"

mkfifo "$tmp/trap"
chown 65534 "$tmp/trap"
ln -s trap "$tmp/trap.tar"
exits 1 "somebody else's pipe doesn't get the tree" timeout 60 "$GOV" backup -m "$a" \
    "$tmp/trap.tar" 2> "$tmp/err"
like "$(cat "$tmp/err")" "*pipe that another user owns*" 'and that is said'

# ---- what isn't whole ----

zstd -qd "$tmp/b.tar.zst" -o "$tmp/b.tar"
head -c 900000 "$tmp/b.tar" > "$tmp/cut.tar"
head -c 900000 "$tmp/b.tar.zst" > "$tmp/cut.tar.zst"
cp "$tmp/b.tar" "$tmp/flipped.tar"
printf 'not random' | dd of="$tmp/flipped.tar" bs=1 seek=700000 conv=notrunc status=none
echo hello > "$tmp/text"
: > "$tmp/nothing"
now=$(rev 1)
for bad in cut.tar cut.tar.zst flipped.tar text nothing; do
	exits 1 "$bad is refused" gov backup --verify "$tmp/$bad" 2> "$tmp/err"
	like "$(cat "$tmp/err")" "gov: $tmp/$bad: the backup *" 'with a sentence'
	exits 1 'and nothing comes of it' gov restore "$a/config/app/a" \
	    --from "$tmp/$bad" 2> "$tmp/err"
done
is "$(rev 1)" "$now" 'the tree is as it was'
sum=$(sha256sum "$tmp/b.tar")
too_long() { (ulimit -f 100; trap '' XFSZ; gov backup -m "$a" "$tmp/b.tar"); }
exits 1 'where there is no room, there is no backup' too_long 2> "$tmp/err"
is "$(sha256sum "$tmp/b.tar")" "$sum" 'and the old one stays'
is "$(find "$tmp" -maxdepth 1 -name '.b.tar*')" '' 'alone'

# ---- one file, one directory ----

echo broken > "$a/config/app/empty"
exec 9< "$a/config/app/empty"
now=$(rev 1)
ok 'a file comes back' gov restore "$a/config/app/empty" --from "$tmp/b.tar.zst" \
    > "$tmp/said"
is "$(rev 1)" $((now + 1)) 'in one revision'
is "$(stat -c %s "$a/config/app/empty")" 0 'as it was'
gov log "$a/config/app/empty" > "$tmp/log"
like "$(head -n 1 "$tmp/log")" '*app/empty -1  # restored from the backup b.tar.zst' \
    'its log says what has changed, and where from'
ok 'and goes on' grep -q 'created' "$tmp/log"
rm "$a/config/app/a" "$a/config/app/shared/big"
ok 'one that is gone, too' gov restore "$a/config/app/a" --from "$tmp/b.tar.zst" \
    > "$tmp/said"
is "$(cat "$a/config/app/a"; getfattr --only-values -n user.k "$a/config/app/a" \
    2> /dev/null)" $'hello\nv' 'with its attributes'
ok 'and one that was a link' gov restore "$a/config/app/shared/big" \
    --from "$tmp/b.tar.zst" > "$tmp/said"
ok 'with its content' cmp "$a/config/app/shared/big" "$a/config/app/big"

rm -r "$a/config/app/shared"
rm "$a/config/app/z"
echo later > "$a/config/app/later"
echo changed > "$a/config/app/big"
ok 'a directory comes back, on another host' gov restore "$b/config/app" \
    --from "$tmp/b.tar.zst" > "$tmp/said"
sync_host "$a"
all_of "$a/config/app" > "$tmp/after"
ok 'with all that it had, and nothing else' alike "$tmp/before" "$tmp/after"
is "$(find "$a/config" -maxdepth 2 -name '.gov-*')" '' 'and nothing is left over'
like "$(gov log -n 1 "$a/config/app/big")" '*app/big *# restored from the backup*' \
    'in it, too, files keep their past'
# This one exceeds a commit and is not in history, so a copy replaces it.
mkdir "$a/config/many"
for n in 1 2 3 4 5; do head -c 1M /dev/zero > "$a/config/many/$n"; done
gov backup -m "$a" "$tmp/many.tar.zst" > "$tmp/said"
truncate -s 1 "$a/config/many"/*
gov forget -f "$a/config/many" 2> "$tmp/said"
now=$(rev 1)
fault 1 wal_sync_hold 1; fault 2 wal_sync_hold 1
"$GOV" restore "$a/config/many" --from "$tmp/many.tar.zst" > "$tmp/said" &
awaits_commit() { # PID; an earlier restore may still be listed
	gov top --json --mount "$a" |
	    jq -e ".jobs | any(.pid == $1 and .step == \"waiting for the commit\")" > /dev/null
}
wait_for 10 awaits_commit $!
kill $!
fault 1 wal_sync_hold 0; fault 2 wal_sync_hold 0
exits 143 'one that is interrupted ends' wait $!
sync_host "$a"
ok 'after it had begun' test "$(rev 1)" -gt "$now"
is "$(find "$a/config" -maxdepth 1 -name '.gov-restore-*'; cat "$a/config/many"/* | wc -c)" 5 \
    'and leaves nothing over'
ok 'a part of it, whose links lead out of it' gov restore \
    "$a/config/app/shared" --from "$tmp/b.tar.zst" > "$tmp/said"
ok 'has their content' cmp "$a/config/app/shared/big" "$a/config/app/big"

ok 'a restore leaves the file of a running program alone' \
    gov restore "$a/status" --from "$tmp/b.tar.zst" &> "$tmp/err"
like "$(cat "$tmp/err")" '*left alone*here*' 'and names it'
ok 'and the file stays' test -e "$a/status/here"
exits 1 'what is not in it is not restored' gov restore "$a/config/none" \
    --from "$tmp/b.tar.zst" 2> "$tmp/err"
like "$(cat "$tmp/err")" '*not in the backup*' 'with a sentence'
exits 2 'nor is the root' gov restore "$a" --from "$tmp/b.tar.zst" 2> "$tmp/err"

all_lives() { getfattr -R --absolute-names -n gov.lifetime "$a/config/of"; }
all_lives > "$tmp/before.lives"
for life in session open process ttl=1h; do
	rm "$a/config/of/$life/file"
	gov restore "$a/config/of/$life/file" --from "$tmp/b.tar.zst"
done > "$tmp/said"
all_lives > "$tmp/after"
ok 'a file stays, whatever others in its directory stand for' alike \
    "$tmp/before.lives" "$tmp/after"
ok 'so it does with the directory' gov restore "$a/config/of" \
    --from "$tmp/b.tar.zst" > "$tmp/said"
all_lives > "$tmp/after"
ok 'whose lifetimes are as they were' alike "$tmp/before.lives" "$tmp/after"

# ---- a directory of them ----

mkdir "$tmp/kept"
touch "$tmp/kept/govfs-20200101-000000.tar.zst" \
    "$tmp/kept/govfs-20200102-000000.tar.zst" "$tmp/kept/notes"
theirs=("$tmp/kept/govfs-29990101-00000"{0,1}.tar.zst)
touch "${theirs[@]}"
chown 65534 "${theirs[@]}"
ok 'a directory gets a file with a name' gov backup --keep 2 -m "$a" \
    "$tmp/kept" > "$tmp/said"
is "$(find "$tmp/kept" -type f -user 0 | wc -l)" 3 'and keeps the newest, and all else'
ok 'what somebody else has put there takes no place' ls "${theirs[@]}" > "$tmp/said"
touch "$tmp/kept/govfs-20000101-000000.history"
ok 'a backup with history can go to a directory' gov backup --history --keep 1 -m "$a" \
    "$tmp/kept" > "$tmp/said"
is "$(find "$tmp/kept" -name '*.history' -size +0 | wc -l) $(find "$tmp/kept" -type f -user 0 | wc -l)" \
    '1 4' 'and replaces only backups with history'
ok 'the oldest is gone' test ! -e "$tmp/kept/govfs-20200101-000000.tar.zst"
exits 2 'a name that promises something else is refused' gov backup -m "$a" \
    "$tmp/b.tar.gz" 2> "$tmp/err"

ok 'the hosts have one tree, and it is sound' wait_for 5 same 1 2 3

# ---- a host that is left alone ----

kept_rev() { gov status --json "$a" | jq .backup_rev; }
last=$(kept_rev)
echo newer > "$a/config/newer"
cluster kill 2
cluster kill 3
ok 'it makes a backup, too' gov backup -m "$a" "$tmp/alone.tar" > "$tmp/said" \
    2> "$tmp/err"
like "$(cat "$tmp/err")" '*other hosts may have newer changes*' 'and says what it lacks'
is "$(kept_rev)" "$last" 'which is not taken for one of today'

# ---- new hosts, and nothing left but the file ----

all=$(sed -n 's/^\(h[123]\) = \([^ ]*\) \(.*\)/\1=\2@\3/p' "$(cluster conf 1)" |
    paste -sd,)
old=$(sed -n 's/^cluster = //p' "$(state 1)/identity")
cluster down
# init I [options]
init() {
	rm -rf "$(state "$1")" "$DIR/$1/govfs.conf" "$DIR/$1/log"
	"$GOV" init -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "h$1" \
	    --members "$all" "${@:2}"
}
exits 2 'a host of a cluster that exists begins with no backup' init 1 \
    --cluster "$old" --from "$tmp/b.tar.zst" 2> "$tmp/err"
exits 1 'nor does any with a damaged one' init 1 --from "$tmp/flipped.tar" \
    2> "$tmp/err"
ok 'nothing was made' test ! -e "$(state 1)/identity"
ok 'a new cluster begins with one' init 1 --from "$tmp/b.tar.zst" > "$tmp/said"
id=$(sed -n 's/^cluster //p' "$tmp/said")
nok 'which is another cluster' test "$id" = "$old"
join() { init 2 --cluster "$id" && init 3 --cluster "$id"; }
ok 'the others join it' join > "$tmp/said"

# Another host's programs: the directory isn't there, or it is whole.
looks() {
	local n
	while [ ! -e "$tmp/enough" ]; do
		n=$(find "$(host 2)/config/app" -printf x 2> /dev/null | wc -c)
		[ "$n" = 0 ] || [ -e "$(host 2)/config/app/shared/theirs" ] ||
		    echo "$n" >> "$tmp/halves"
	done
}
# A program of this host that begins as soon as it can: config/ is there with the mount.
early() {
	local there
	while [ ! -e "$tmp/enough" ]; do
		! there=$(ls "$a/config" 2> /dev/null) || [[ $there == *app* ]] ||
		    echo "$there" >> "$tmp/empty"
	done
}
early & earlier=$!
for i in 1 2 3; do cluster start $i & done 2> /dev/null
wait_for 10 grep -q "$(host 2)" /proc/self/mounts
looks & looker=$!
imported() { [ ! -e "$(state 1)/import" ]; }
# Its daemon dies on the way; or just before, or after.
begun_or_over() { [ -e "$b/.gov-import" ] || imported; }
wait_for 10 begun_or_over
cluster kill 1
cluster start 1
wait_for 10 begun_or_over
ok 'another daemon may take over meanwhile' cluster restart 1
ok 'the backup becomes its tree, whatever happens on the way' wait_for 20 imported
sync_host "$b"
touch "$tmp/enough"
wait "$looker" "$earlier"
ok 'its own host has never seen it empty' test ! -e "$tmp/empty"
ok 'nobody has seen half a directory' test ! -e "$tmp/halves"
all_of "$b/config/app" > "$tmp/after"
ok 'all of it is there, on the others, too' alike "$tmp/before" "$tmp/after"
is "$(gov ttl "$b/status")" ttl=3600s 'with its lifetimes'
is "$(cat "$b/status/alive")" alive 'and what they keep'
is "$(ls -A "$b")" $'config\nlocks\nnodes\nstatus' 'nothing is left over'
is "$(cat "$b"/nodes/*/state | sort -u)" online 'the hosts are the new ones'
backed_up=$(gov backup --verify --json "$tmp/b.tar.zst" | jq .rev)
comes_later() { [ ! -e "$(state 1)/leap" ] && [ "$(rev 2)" -gt $((backed_up + 1000000000)) ]; }
ok 'their revisions are none that the old ones can have made' wait_for 10 comes_later
exits 3 'and who goes on from one of those is told' \
    timeout 60 "$GOV" watch --since $((backed_up + 1)) "$b" 2> "$tmp/err"
like "$(cat "$tmp/err")" '*to another cluster*' 'with a sentence'
ok 'they have one tree, and it is sound' wait_for 5 same 1 2 3
done_testing
