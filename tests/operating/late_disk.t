#!/usr/bin/env bash
# The unit's condition tells a late state disk (255: retry) from a host without a cluster (1: skip).
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
cd "$tmp" || exit
mkdir etc data
conf=etc/govfs.conf
condition() { "$GOVFSD" -c "$conf" --initialized --join-file join 2> log; }
without_disk() {
	local status=0
	mv data disk
	condition || status=$?
	mv disk data
	return "$status"
}
start() {
	"$GOVFSD" -c $conf --no-mount --join-file join 2> log {tap_out}>&- {tap_err}>&- &
	pid=$!
}
is_writable() { gov status --json --state "$tmp/data/state" | grep -q '"writable":true'; }
stop() { kill "$pid" && wait "$pid"; }
invite() { gov invite --role observer --state "$(state 1)" > token; }

gov init -c $conf --state "$tmp/data/first" > /dev/null
exits 255 'after gov init, the unit waits for the disk' without_disk
like "$(cat log)" '*mount its disk*' 'the log says what to do'
exits 0 'the unit starts once the disk is there' condition
sed -i 's/first$/other/' $conf
exits 1 'a state directory that was never initialized skips the unit' condition
rm etc/*

patient_up 1 --no-mount
wait_for 5 invite
gov join "$(< token)" -c $conf --state "$tmp/data/state" --name late \
    --listen "127.0.0.1:$(free_port)" > /dev/null
exits 255 'after gov join, the unit waits for the disk' without_disk

rm etc/initialized
mv token join
mv data disk
start
wait_for 3 grep -q 'cannot join' log
mv disk data
ok 'a host that still has its join file starts when the disk appears' wait_for 6 is_writable
stop
rm join
exits 255 'govfsd adds the record that an earlier release did not write' without_disk

start
wait_for 6 is_writable
ok 'the host leaves its cluster' gov leave --state "$tmp/data/state" > /dev/null
stop
exits 1 'without its state, the unit is then skipped' without_disk
done_testing
