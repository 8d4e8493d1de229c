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

# hold KIND: a process on host 1 keeps the database open.
hold() {
	databases hold "$1" "$A/$1" "$tmp/$1.pid" &
	wait_for 20 test -s "$tmp/$1.pid"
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

nok 'a Berkeley DB environment is refused' bash -c "exec 3<> '$A/__db.001'"
like "$(gov why "$A/__db.001")" '*shared memory*DB_PRIVATE*' 'gov why has cause and remedy'
ok 'a copy of one is not' cp /dev/null "$A/__db.001"

for kind in sqlite diskcache lmdb; do
	ok "L8: $kind on three hosts loses no commit under kills and reloads" \
	    databases stress $kind "$DIR" "${GOV_SEED:-1}" "${DATABASE_ROUNDS:-6}"
done
done_testing
