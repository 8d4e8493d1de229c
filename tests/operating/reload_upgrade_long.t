#!/usr/bin/env bash
# gov reload with govfsd 0.2.0 and 0.3.0, across upgrades, in containers, and without a mount.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"
need_mounts
need jq unshare
need_release 8f29be52
previous=$release/govfsd
need_release 289e0361
make_tmp
new=$GOVFSD GOVFSD=$tmp/govfsd
install "$release/govfsd" "$GOVFSD"
patient_up 1
f=$(on 1 f)
echo one > "$f"

spawn "$GOV_SRC/examples/reload-on-change" "$f" true "cp $f $tmp/copy"
wait_for 5 holds "$tmp/copy" one
echo two > "$f"
ok 'reload-on-change works with the old govfsd' wait_for 5 holds "$tmp/copy" two
nok 'which cannot confirm that' loaded f
install "$previous" "$GOVFSD"
cluster restart 1
ok 'it reports after the upgrade' await_states f h1:loaded
umask 022
for mode in 600 644; do
	chmod $mode "$f"
	quiet gov reload --name once --once --render "cat $f" --output "$tmp/$mode" "$f" -- true
	is "$(stat -c %a "$tmp/$mode")" $mode "S1: with govfsd 0.3.0, a source with mode $mode"
done
install "$new" "$GOVFSD"
cluster restart 1
echo three > "$f"
loaded f
ok 'it goes on after the next upgrade' holds "$tmp/copy" three
stop $!

for way in socket_only mount_only read_only_mount; do
	rm -f "$tmp"/{pid,copy}
	echo before > "$f"
	spawn $way gov reload --name $way --render "gov cat $f" --output "$tmp/copy" \
	    --check "echo \$PPID > $tmp/pid" "$f" -- true
	wait_for 5 holds "$tmp/copy" before
	cluster restart 1
	echo $way > "$f"
	ok "$way: it follows a change after a restart" wait_for 5 holds "$tmp/copy" $way
	[ $way = read_only_mount ] || ok "$way: and reports it" loaded f
	kill "$(cat "$tmp/pid")"
	ok "$way: it stops" wait $!
done
ok 'on a read-only mount, it says that it cannot report' \
    grep -q 'read_only_mount: cannot report' "$tmp/jobs.log"
reloaders_done
