#!/usr/bin/env bash
# Real databases that need shared memory have one process at a time, and lose no commit.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need sqlite3 /usr/bin/python3
/usr/bin/python3 -c 'import diskcache, lmdb' 2> /dev/null || skip_all 'needs diskcache and py-lmdb'
patient_up 3
! kernel_lacks fuse-shared-mmap || skip_all 'this kernel refuses shared mappings'
A=$(host 1)/config B=$(host 2)/config
databases() { /usr/bin/python3 "$GOV_SRC/tests/locks/databases.py" "$@"; }

# hold KIND [NAME]: a process on host 1 keeps the database open.
hold() {
	local name=${2:-$1}
	rm -f "$tmp/${name##*/}.pid"
	databases hold "$1" "$A/$name" "$tmp/${name##*/}.pid" &
	wait_for 20 test -s "$tmp/${name##*/}.pid"
	sync_host "$B"
}
release() { kill -KILL "$(< "$tmp/$1.pid")"; wait $! 2> /dev/null; }

hold sqlite
for dir in "$A" "$B"; do
	like "$(sqlite3 "$dir/sqlite" 'select * from t' 2>&1)" '*database is locked*' \
	    'a second process of a WAL database gets SQLITE_BUSY'
done
like "$(gov why "$B/sqlite")" '*shared memory*journal_mode=delete*' 'gov why has cause and remedy'
release sqlite
is "$(sqlite3 -cmd '.timeout 10000' "$B/sqlite" 'select * from t')" held \
    'it reads the rows of a killed first one'
is "$(sqlite3 "$B/sqlite" 'pragma journal_mode=delete')" delete 'and can change the journal mode'

hold lmdb
like "$(databases keys lmdb "$B/lmdb" 2>&1)" '*temporarily unavailable*' \
    'a second process of an LMDB environment gets EAGAIN'
like "$(gov why "$B/lmdb/lock.mdb")" '*shared memory*MDB_NOLOCK*' 'gov why has cause and remedy'
release lmdb

# A killed user leaves its WAL and its index.  Neither is a failed save.
mkdir -m 700 "$A/private"
sqlite3 "$A/private/closed" 'pragma journal_mode=wal; create table t(x)' > /dev/null
hold sqlite private/killed
release killed
ok "a killed program's shared memory blocks no chmod" chmod 755 "$A/private"
is "$(sqlite3 -cmd '.timeout 10000' "$A/private/killed" 'select * from t')" held 'it is taken over'
omits 'write failed' 0 'and deleted, without a failed write' cat "$DIR/1/log" "$DIR/2/log"

hold sqlite private/killed
release killed
sqlite3 "$A/private/journal" 'create table t(x)'
databases keys lmdb "$A/private/lmdb" > /dev/null
echo text > "$A/private/plain"
opens() { (exec 3<> "$A/private/$1") 2> /dev/null; }
gov freeze -m test "$A/private" > /dev/null
nok 'F9: a freeze refuses the open of an ordinary file for reading and writing' opens plain
nok 'and the truncation of a database' cp /dev/null "$A/private/journal"
is "$(sqlite3 -cmd '.timeout 10000' "$A/private/killed" 'select count(*) from t')" 2 \
    "a killed program's WAL can be read"
is "$(databases thaw sqlite "$A/private" journal closed)" 'journal closed' \
    'F9: SQLite databases that were opened during a freeze can write only after it'
gov freeze -m test "$A/private" > /dev/null
databases watch lmdb "$A/private/lmdb" "$tmp/reader.pid" &
wait_for 20 test -s "$tmp/reader.pid"
gov thaw "$A/private" > /dev/null
like "$(databases keys lmdb "$A/private/lmdb" 2>&1)" '*temporarily unavailable*' \
    'an LMDB reader from a freeze keeps writers out'
release reader
setfattr -n gov.approve -v 1 "$A/private"
nok 'below an approval rule, a database opens only for reading' opens journal
is "$(sqlite3 "$A/private/journal" 'select * from t')" thawed 'which works'

nok 'a Berkeley DB environment is refused' bash -c "exec 3<> '$A/__db.001'"
like "$(gov why "$A/__db.001")" '*shared memory*DB_PRIVATE*' 'gov why has cause and remedy'
ok 'a copy of one is not' cp /dev/null "$A/__db.001"

for kind in sqlite diskcache lmdb; do
	ok "L8: $kind on three hosts loses no commit under kills and reloads" \
	    databases stress $kind "$DIR" "${GOV_SEED:-1}" "${DATABASE_ROUNDS:-6}"
done
done_testing
