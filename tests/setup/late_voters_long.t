#!/usr/bin/env bash
# A host that is to import a backup shows no empty tree while it waits for the other voters.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
cluster_up 1
echo restored > "$(host 1)/config/f"
gov backup --state "$(state 1)" "$tmp/backup.tar" > /dev/null
addresses=(- "127.0.0.1:$(free_port)" "127.0.0.1:$(free_port)")
init() { # I OPTION...
	gov init -c "$tmp/$1.conf" --state "$tmp/state$1" --name "r$1" --listen "${addresses[$1]}" \
	    --members "r1=1@${addresses[1]},r2=2@${addresses[2]}" "${@:2}"
}
start() { # I OPTION...
	"$GOVFSD" -c "$tmp/$1.conf" --state "$tmp/state$1" "${@:2}" &> "$tmp/log$1" \
	    {tap_out}>&- {tap_err}>&- &
	daemons+=($!)
}
id=$(init 1 --from "$tmp/backup.tar" | sed -n 's/^cluster //p')
init 2 --cluster "$id" > /dev/null
mkdir "$tmp/mount"
daemons=()

start 1 "$tmp/mount"
wait_for 12 grep -qE 'is mounted|govfsd: mounting' "$tmp/log1"
nok 'nothing is mounted without a quorum' mountpoint -q "$tmp/mount"
ok 'the log names the remedy' grep -q 'start the other voters' "$tmp/log1"
kill -HUP "${daemons[0]}"
has_warned_twice() { [ "$(grep -c 'start the other voters' "$tmp/log1")" = 2 ]; }
ok 'a reload works meanwhile' wait_for 6 has_warned_twice
start 2 --no-mount
wait_for 12 mountpoint -q "$tmp/mount"
is "$(cat "$tmp/mount/config/f")" restored 'the mount appears with the imported tree'
kill "${daemons[@]}" && wait "${daemons[@]}"
chattr -i "$tmp/mount" 2> /dev/null
done_testing
