#!/usr/bin/env bash
# L8, O5: if the pages of a mapping cannot be committed, its program loses nothing silently, and
# works again afterwards.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need /usr/bin/python3
/usr/bin/python3 -c 'import lmdb' 2> /dev/null || skip_all 'needs py-lmdb'
CLUSTER_CONF=$'session_ttl_ms = 60000\nwrite_timeout_ms = 2000' cluster_up 3
! kernel_lacks fuse-shared-mmap || skip_all 'this kernel refuses shared mappings'
victim=$(($(cluster leader) % 3 + 1))
A=$(host $victim)/config B=$(host $((victim % 3 + 1)))/config
declare -A to from
pids=()

# start NAME KIND: a program that keeps $A/NAME open.
start() {
	local fd
	mkfifo "$tmp/$1.in" "$tmp/$1.out"
	/usr/bin/python3 "$GOV_SRC/tests/locks/lost_pages.py" "$2" "$A/$1" \
	    < "$tmp/$1.in" > "$tmp/$1.out" &
	pids+=($!)
	exec {fd}> "$tmp/$1.in" && to[$1]=$fd
	exec {fd}< "$tmp/$1.out" && from[$1]=$fd
	answer "$1" > /dev/null
}
send() { echo "${*:2}" >&"${to[$1]}"; }
answer() { local line; read -r -t 30 line <&"${from[$1]}"; echo "$line"; }
ask() { send "$@"; answer "$1"; }
works() { [[ $(ask "$@") != *E* ]]; }
rules() { gov "$@" > /dev/null && sync_host "$A"; }
# An open makes the kernel send its changed pages, and drop all.
evict() { cat "$@" > /dev/null 2>&1; }
drop() { fault $victim net_drop_in "$1"; fault $victim net_drop_out "$1"; }
stored() { sync_host "$B"; od -An -tu1 -N1 "$B/$1" | tr -d ' '; }

start sqlite sqlite
start relaxed sqlite
start lmdb lmdb
start counter counter
start unlocked counter
is "$(ask sqlite put), $(ask lmdb put), $(ask counter lock add unlock)" '1, 1, ok 1 ok' \
    'the programs work'

for file in sqlite-shm lmdb/lock.mdb counter; do
	rules freeze -m test "$A/$file"
done
for n in 2 3; do
	is "$(ask sqlite put), $(ask lmdb put)" "$n, $n" 'databases commit with frozen shared memory'
	evict "$A/sqlite-shm" "$A/lmdb/lock.mdb"
done
is "$(ask counter lock add unlock)" 'ok 2 EIO' 'an unlock reports pages that a freeze has refused'
like "$(gov why "$A/counter.lock")" '*mapping*not committed*Read-only*' 'gov why has the cause'
cluster restart $victim
cluster ready 60
evict "$A/sqlite-shm" "$A/lmdb/lock.mdb"
is "$(ask sqlite put), $(ask lmdb put)" '4, 4' 'shared memory survives a reload'
ok "another program's lock is not refused" flock -w 10 "$A/counter.lock" true
is "$(ask counter lock)" EIO "the program's next lock reports the loss too, after that reload"
ok 'and does not keep the lock' flock -w 10 "$B/counter.lock" true
is "$(ask counter lock add close lock)" 'ok 2 ok EIO' 'so does a lock after a release by close'
is "$(ask counter lock add sync unlock lock)" 'ok 2 EROFS EIO EIO' 'msync has the refusal itself'
for file in sqlite-shm lmdb/lock.mdb counter; do
	rules thaw "$A/$file"
done
is "$(ask counter lock add sync unlock), $(stored counter)" 'ok 2 ok ok, 2' \
    'the counter works after the thaw'

ask sqlite lock begin_other spill_other > /dev/null
rules freeze -m test "$A/sqlite2-wal"
ask sqlite unlock > /dev/null
rules thaw "$A/sqlite2-wal"
like "$(ask sqlite lock unlock spill_other undo_other)" 'ok ok * 40' \
    'a transaction that has lost frames overwrites no committed ones'

is "$(ask relaxed begin_other)" ok 'a program begins a transaction in its second database'
is "$(ask relaxed relax put begin)" 'ok 1 ok' 'a transaction begins with synchronous=NORMAL'
is "$(ask counter lock add), $(ask sqlite begin)" 'ok 3, ok' 'an outage begins under their locks'
drop -1
send counter unlock
send unlocked add sync
send sqlite rollback
send relaxed commit
like "$(answer unlocked)" '1 E*' 'msync fails in the outage'
diag "in the outage: $(answer counter), $(answer sqlite), $(answer relaxed)"
drop 0
cluster ready 60
wait_for 5 flock -n "$B/counter.lock" true
# The pages were either lost, or still in their draft when the outage ended.
if [ "$(stored counter)" = 2 ]; then
	like "$(ask counter lock)" 'E*' 'the next lock reports a lost commit'
fi
wait_for 5 works counter lock
n=$(ask counter add)
is "$(ask counter unlock), $(stored counter)" "ok, $n" 'the counter works after the outage'
wait_for 5 works unlocked add sync
is "$(ask unlocked add sync)" "$(stored unlocked) ok" 'so does one that only calls msync'
wait_for 5 works sqlite put
is "$(ask sqlite put), $(ask sqlite put)" '6, 7' 'so does SQLite'
wait_for 5 works relaxed put
n=$(ask relaxed put)
like "$n" '[34]' 'also if no fsync has reported that frames of its WAL are lost'
is "$(ask relaxed spill_other undo_other)" 'ok 40' "its other database keeps its index"

for name in "${!to[@]}"; do
	send "$name" exit
done
wait "${pids[@]}"
sync_host "$B"
for row in sqlite:sqlite:8 sqlite:relaxed:$((n + 1)) lmdb:lmdb:5; do
	IFS=: read -r kind name n <<< "$row"
	is "$(echo put | /usr/bin/python3 "$GOV_SRC/tests/locks/lost_pages.py" "$kind" \
	    "$B/$name" | tail -n 1)" "$n" "another host finds every commit of $name"
done
done_testing
