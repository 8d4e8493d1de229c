#!/usr/bin/env bash
# Provokes the errors of docs/troubleshooting.md that come from a failed host, and runs each remedy.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/troubleshooting.sh"
need_mounts
need getfattr inotifywait python3
cluster_up 3
exec > "$tmp/output"
export GOV_STATE=$DIR/1/state
path=$(host 1)/config/f
wait_for 5 save 0

# The hosts of examples/cluster have no units.
systemctl() { cluster start 1; }
is_read_only() { grep -qE '^(readonly|lost)' "$(host 1)/.gov/health"; }

entry 'Connection timed out'
wait_for 5 gov transfer h1
wait_for 5 save 0 # until a new leader has committed an entry, an open fails with EROFS
for i in 2 3; do fault $i wal_sync_hold 1; done
provoke "the other voters' disks hang" save unknown
why 'may still be committed'
for i in 2 3; do fault $i wal_sync_hold 0; done
wait_for 9 sh -c 'echo 1 | gov put "$0.probe"' "$path"
remedy 'gov cat --strict PATH'
like "$(< "$tmp/out")" '@(0|unknown)' 'which shows the outcome'

entry 'Read-only file system'
fault 1 wal_write_enospc 1000000
fault 1 wal_write_eio 1000000
fails() { ! save "$RANDOM" && is_read_only; }
wait_for 9 fails
provoke 'a failing disk' save
shows 'gov health' 'disk failure'
fault 1 wal_write_enospc 0
fault 1 wal_write_eio 0
saves

partition() { fault 1 net_drop_in "$1" && fault 1 net_drop_out "$1"; }
partition -1
wait_for 9 is_read_only
provoke 'a partitioned host' save 3
ok 'the other hosts still write' wait_for 9 touch "$(host 2)/config/other"
partition 0
saves 3

for i in 2 3; do cluster kill $i; done
wait_for 9 is_read_only
provoke 'no quorum' save 2
shows 'gov health' no-majority
for i in 2 3; do cluster start $i; done
saves 2

entry 'Transport endpoint is not connected'
cd "$(host 1)/config" || exit
cluster kill 1
provoke 'a crash' save
shows 'gov status' 'govfsd is not running'
remedy 'systemctl restart govfs'
saves
provoke 'a working directory in the old mount' touch new
cd "$(host 1)/config" || exit
ok 'it works after entering it again' touch new
cd "$tmp" || exit

entry 'A watcher gets no more events'
watch() { # OUTPUT
	inotifywait -m -e create "$(host 1)/config" &> "$1" {tap_out}>&- {tap_err}>&- &
	wait_for 5 grep -qs established "$1"
}
watch "$tmp/old" && old=$!
cluster kill 1 && cluster start 1 && cluster ready
watch "$tmp/new" && new=$!
wait_for 5 touch "$(host 1)/config/watched"
ok 'a restarted watcher gets events' wait_for 5 grep -q 'CREATE watched' "$tmp/new"
is "$(matching -v '[Ww]atches' < "$tmp/old")" '' 'one from before the crash gets nothing'
ok 'but keeps running' kill "$old"
kill "$new" && wait "$old" "$new"

entry 'Software caused connection abort'
exec 9> "$(host 2)/locks/job" && flock 9
flock "$(host 1)/locks/job" true 2> "$tmp/waiter" 9>&- &
waiter=$!
wait_for 5 grep -q waits "$(host 2)/.gov/locks/job"
daemon=$(cluster pid 1)
kill "$daemon"
waiter_result() { wait "$waiter" || ! cat "$tmp/waiter"; }
provoke 'a stop during a wait for a lock' waiter_result
exec 9>&-
wait_for 5 test ! -e "/proc/$daemon/fd/2"

entry '/gov is empty'
is "$(ls -A "$(host 1)")" '' 'a stop leaves an empty directory'
shows 'gov status' 'govfsd is not running'
remedy 'systemctl enable --now govfs'
ok 'then the lock can be taken' wait_for 5 flock "$(host 1)/locks/job" true

entry 'govfsd does not start'
govfsd() { "$GOVFSD" -c "$(cluster conf 1)" --state "$GOV_STATE" "$@" "$(host 1)"; }
sed -i '/^\[host\]/a mistyped = 1' "$(cluster conf 1)"
nok 'the check finds a mistyped key' as_printed 'govfsd -t'
like "$(< "$tmp/out")" '*govfs.conf:*mistyped*' 'and names it'
sed -i /^mistyped/d "$(cluster conf 1)"
remedy 'govfsd -t'

entry 'gov join is refused'
join_as() { gov join "$token" --name "$1" --state "$tmp/$1" --listen "127.0.0.1:$(free_port)" 2>&1; }
token=$(gov invite --role observer 2> /dev/null)
join_as first
entry_has 'does not accept this join token'
heading='does not accept this join token' provoke 'a used token' join_as second
remedy 'gov invite'
token=$(grep -E '^[^ ]+/[0-9a-f]{32}$' "$tmp/out")
ok 'a new token works' join_as second
exec >&"$tap_out"
done_testing
