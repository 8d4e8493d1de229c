#!/usr/bin/env bash
# A mount point that is a symbolic link behaves like the directory that it leads to.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
make_tmp
cd "$tmp" || exit
trap 'umount -l "$tmp/real" 2> /dev/null || :; tap_cleanup' EXIT
mkdir real links
ln -s ../real/ links/relative
ln -s "$tmp/links/relative" gov
ln -s loop loop
gov init -c conf --state "$tmp/state" --listen "127.0.0.1:$(free_port)" > /dev/null
printf '[cluster]\nsession_ttl_ms = 30000\nwrite_timeout_ms = 30000\n' >> conf

start() {
	"$GOVFSD" -c conf "$tmp/gov" 2>> log {tap_out}>&- {tap_err}>&- &
	pid=$!
	wait_for 6 touch gov/config/file
}

start
echo hello > gov/config/file
exec 3< gov/config/file
ok 'the daemon reloads' "$GOVFSD" --reload "$pid"
ok 'its successor reloads too' "$GOVFSD" --reload "$pid"
is "$(cat <&3)" hello 'O9: an open file survives'
exec 3<&-
{ kill -KILL "$pid" && wait "$pid"; } 2> /dev/null
ok 'the daemon starts after a crash' start
is "$(grep -c " $tmp/real " /proc/self/mounts)" 1 'it has replaced the dead mount'
kill "$pid" && wait "$pid"
like "$("$GOVFSD" -c conf loop 2>&1)" '*Too many levels*' 'a loop of links is an error'
done_testing
