#!/usr/bin/env bash
# The unit's condition tells a late state disk (255: retry) from a host without a cluster (1: skip).
# A host with a join file waits for a late disk, and joins again if its disk was wiped.
# shellcheck disable=SC2317
[ -n "${IN_NAMESPACE:-}" ] || ! unshare -m true 2> /dev/null ||
    IN_NAMESPACE=1 exec unshare -m bash "$0"
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ -n "${IN_NAMESPACE:-}" ] || skip_all 'needs a mount namespace'
make_tmp
cd "$tmp" || exit
mkdir etc data disk
mount --bind disk data
conf=etc/govfs.conf
condition() { "$GOVFSD" -c "$conf" --initialized --join-file join 2> log; }
without_disk() {
	local status=0
	umount -l data
	condition || status=$?
	mount --bind disk data
	return "$status"
}
start() {
	: > log
	"$GOVFSD" -c $conf --no-mount --join-file join 2> log {tap_out}>&- {tap_err}>&- &
	pid=$!
}
is_writable() { gov status --json --state "$tmp/data/state" | grep -q '"writable":true'; }
stop() { kill "$pid" && wait "$pid"; }
invite() { gov invite --role observer --disposable --state "$(state 1)" > token; }

gov init -c $conf --state "$tmp/data/first" > /dev/null
exits 255 'after gov init, the unit waits for the disk' without_disk
like "$(cat log)" "*$tmp/data, *mount its disk*" 'the log says what to do'
exits 0 'the unit starts once the disk is there' condition
umount data
like "$(gov init --if-needed -c $conf 2>&1; echo $?)" '*not mounted*1' \
    'gov init --if-needed creates no cluster while the disk is missing'
mount --bind disk data
is "$(cat etc/initialized)" "$tmp/data/first" 'the record of release 0.5.0 keeps its format'
rm etc/state-mount
exits 255 'that record alone also makes the unit wait' without_disk
sed -i 's/first$/other/' $conf
exits 1 'a state directory that was never initialized skips the unit' condition
rm etc/*

patient_up 1 --no-mount
wait_for 5 invite
gov join "$(< token)" -c $conf --state "$tmp/data/state" --name late \
    --listen "127.0.0.1:$(free_port)" > /dev/null
exits 255 'after gov join, the unit waits for the disk' without_disk

rm etc/initialized etc/state-mount
mv token join
umount data
start
wait_for 3 grep -q 'cannot join' log
mount --bind disk data
ok 'a host that still has its join file starts when the disk appears' wait_for 6 is_writable
stop
exits 255 'govfsd adds the records that an earlier release did not write' without_disk
rm etc/state-mount
start
wait_for 6 is_writable
stop
exits 255 'govfsd adds the mount point to the record of release 0.5.0' without_disk

invite && mv token join
identity=$(cat data/state/identity)
umount -l data
rm -r data/state
like "$(gov join --if-needed -c $conf - < ./join 2>&1; echo $?)" '*not mounted*1' \
    'gov join --if-needed refuses while the disk is missing'
start
wait_for 3 grep -q 'not mounted' log
is "$(ls data)" '' 'with a valid token, govfsd also waits'
mount --bind disk data
wait_for 6 is_writable
is "$(cat data/state/identity)" "$identity" 'and then starts as the same host'
stop

rm -r data/state
exits 0 'with a wiped disk and a join file, the unit starts' condition
start
ok 'the disposable host joins again by itself' wait_for 15 is_writable
rm join
ok 'the host leaves its cluster' gov leave --state "$tmp/data/state" > /dev/null
stop
exits 1 'without its state, the unit is then skipped' without_disk
umount -l data
done_testing
