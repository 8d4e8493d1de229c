#!/usr/bin/env bash
# readonly_mountpoint: a container sees the tree and its events, and can change nothing.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait nsenter setfattr
[ "${1:-}" = isolated ] || exec unshare --mount "$0" isolated
patient_up 2
mount -t tmpfs --make-shared shared /mnt
conf=$(cluster conf 1) file=/mnt/ro/gov/config/f
echo one > "$(host 1)/config/f"

unshare --mount --propagation slave sh -ec 'umount -l "$0"/?/gov; mount -t tmpfs hidden "$0"
    touch /mnt/up; exec sleep infinity' "$DIR" &
container=$!
wait_for 5 test -e /mnt/up
inside() { nsenter -t $container -m setpriv --bounding-set -sys_admin "$@"; }

for wrong in "$DIR/1/ro" "$DIR/ro" "$(host 1)/config/ro"; do
	sed "/^\[host\]/a readonly_mountpoint = $wrong" "$conf" > "$tmp/wrong.conf"
	like "$("$GOVFSD" -c "$tmp/wrong.conf" --state "$(state 1)" "$(host 1)" 2>&1)" \
	    '*overlaps the writable mount*' "${wrong#"$DIR"/} is refused"
done
sed -i '/^\[host\]/a readonly_mountpoint = /mnt/ro/gov' "$conf"
cluster restart 1
ok 'a reload publishes the mount' wait_for 5 inside grep -q one $file

nsenter -t $container -m inotifywait -m -e close_write --format %f "${file%/*}" &> "$tmp/events" &
wait_for 5 grep -q established "$tmp/events"
cluster restart 1
for i in 1 2; do
	echo x > "$(host $i)/config/from$i"
	ok "W1: after a reload, a write on host $i raises an event" \
	    wait_for 5 grep -q from$i "$tmp/events"
done
kill $!

cluster kill 1
cluster start 1
cluster ready
ok 'the mount returns after a crash' wait_for 5 inside grep -q one $file
is "$(inside grep -c ' /mnt/ro/gov ' /proc/self/mountinfo)" 1 'and replaces the dead one'
echo two > "$(host 1)/config/f"
for change in 'echo x >' rm 'chmod 0' touch 'setfattr -n user.a' 'echo x | gov put' \
    "gov restore --to $(($(rev 1) - 1))"; do
	like "$(inside sh -c "$change $file" 2>&1)" '*ead-only*' "root cannot run: $change FILE"
done
exits 1 'on the host, gov put fails there too' gov put $file <<< x 2> /dev/null
exits 1 'and so does gov ttl' gov ttl $file 1h 2> /dev/null
ok 'gov reads the history' inside gov log $file > /dev/null
is_unmounted() { ! grep -q " $1 " /proc/self/mountinfo; }
sed -i 's|/mnt/ro/gov|/mnt/ro/moved|' "$conf"
cluster restart 1
ok 'a reload moves it' wait_for 5 grep -q two /mnt/ro/moved/config/f
ok 'and unmounts the old path' is_unmounted /mnt/ro/gov
cluster down
ok 'a stop unmounts it' is_unmounted /mnt/ro/moved
done_testing
