#!/usr/bin/env bash
# R9: an idle reloader does not rescan, and still misses no change, also one without an event or a
# commit.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setpriv strace
reloaders_up 1
for version in a b other; do
	mkdir "$(on 1 $version)" && echo $version > "$(on 1 $version)/f"
done
ln -s '@{ring:a}' "$(on 1 app)"
ln -s "$(on 1 app)" "$tmp/outer"
spawn gov reload --name app "$tmp/outer/" -- cp "$tmp/outer/f" "$tmp/loaded"
reloader=$!
has_loaded() { ok "R9: the reloader loads $2" wait_for 15 holds "$tmp/loaded" "$1"; }
has_loaded a 'at its start'

# Each change below comes after a scan that govfsd has skipped.
skips_scan() {
	: > "$tmp/replies"
	strace -qq -e trace=read,recvfrom,recvmsg -s 200 -o "$tmp/replies" -p $reloader &
	wait_for 10 grep -q unchanged "$tmp/replies"
	local status=$?
	stop $!
	return $status
}
ok 'while nothing is committed, govfsd skips the periodic scan' skips_scan
echo edited > "$(on 1 a)/f"
has_loaded edited 'a write'

skips_scan
sed -i 's/^\[host\]/&\nlabels = ring=b/' "$(cluster conf 1)"
cluster restart 1
has_loaded b 'a new label'

skips_scan
ln -sfn "$(on 1 other)" "$tmp/outer"
has_loaded other 'a switch of a link outside the mount'
stop $reloader
reloaders_done
