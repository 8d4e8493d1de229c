#!/usr/bin/env bash
# A write just after the start waits for the session, and a backup removes abandoned files.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need flock jq strace
patient_up 3 --no-mount
reports() { gov status --state "$(state 3)" --json | jq -e "$1" > /dev/null; }

# The other hosts cannot commit the session while their logs are held.
[ "$(cluster leader)" != 3 ] || gov transfer --state "$(state 1)" h1 > /dev/null
cluster kill 3
for i in 1 2; do fault $i wal_sync_hold 1; done
cluster start 3
wait_for 9 reports '.health == "ok"'
ok 'the host has a quorum, but no session' reports '.writable | not'
gov put --state "$(state 3)" config/first <<< first > /dev/null &
put=$!
for i in {1..8}; do reports .id; done # gives the request time to arrive
for i in 1 2; do fault $i wal_sync_hold 0; done
ok 'gov put waits for the session' wait $put

mkdir "$tmp/backups"
cd "$tmp/backups" || bail_out 'no directory'
backup=(gov backup --state "$(state 1)" backup.tar)
killed=(env ASAN_OPTIONS=detect_leaks=0 strace -fo /dev/null -e inject=/^rename:signal=KILL)
"${killed[@]}" "${backup[@]}" &> /dev/null
temp=$(ls -A)
like "$temp" '.govfs-partial-*' 'a killed backup leaves a temporary file'
touch "${temp%-*}-active" .backup.tar.abcdef
flock "${temp%-*}-active" "${backup[@]}" > /dev/null
is "$(LC_ALL=C ls -A)" ".backup.tar.abcdef"$'\n'"${temp%-*}-active"$'\nbackup.tar' \
    'the next backup removes that file, and no other'

# Like sshfs, tmpfs has no block device.  Another boot ID stands for another client.
if unshare -m true 2> /dev/null; then
	echo other > "$tmp/boot_id"
	# shellcheck disable=SC2016
	is "$(unshare -m bash -c 'mount -t tmpfs tmpfs "$PWD" && cd "$PWD" || exit
	    id=/proc/sys/kernel/random/boot_id
	    count() { find . -name ".govfs-partial-*" | wc -l; }
	    "$@" &> /dev/null; count
	    mount --bind "$0" $id && "${@: -5}" > /dev/null; count
	    umount $id && "${@: -5}" > /dev/null; count' \
	    "$tmp/boot_id" "${killed[@]}" "${backup[@]}" 2> /dev/null | xargs)" '1 1 0' \
	    'without a block device, a backup removes only the temporary files of its own host'
else
	skip 'mounting needs root'
fi
done_testing
