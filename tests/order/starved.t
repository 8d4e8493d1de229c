#!/usr/bin/env bash
# -o strict: a kernel goes by its old names until who has moved them gets a processor
# again.  On a busy host that may be seconds after other hosts have shown the new ones.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
chrt -d -T 20000000 -P 4000000000 0 true || skip_all 'nobody may have SCHED_DEADLINE here'
patient_up 3 -o strict
here=$(host 1)/config there=$(host 2)/config

# Who is woken after his deadline is runnable, and doesn't run before his next period.
exchange_starved() { # NAME NAME
	python3 - "$here/$1" "$here/$2" <<'PY'
import ctypes, os, subprocess, sys
AT_FDCWD, RENAME_EXCHANGE = -100, 2
renameat2 = ctypes.CDLL(None).renameat2
a, b = map(os.fsencode, sys.argv[1:])
subprocess.check_call(f'chrt -d -T 20000000 -D 20000000 -P 4000000000 -p 0 {os.getpid()}'.split())
os.sched_yield()
os._exit(renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE))
PY
}
has() { [ "$(cat "$1")" = "$2" ]; }
walks_once() {
	local before
	before=$(metric 1 govfs_estale)
	has "$here/release/file" new && [ "$(metric 1 govfs_estale)" = "$before" ]
}

mkdir "$here/release" "$here/next"
for name in file release/file; do echo old > "$here/$name"; done
for name in new next/file; do echo new > "$here/$name"; done
for i in 1 2 3; do fault $i wal_sync_delay_ms 50; done

while read -r from to file; do
	exchange_starved "$from" "$to" &
	ok "another host shows the new $to" wait_for 20 has "$there/$file" new
	sleep 2.5 # longer than the daemon waits for anybody without looking at him
	if kill -0 $! 2> /dev/null; then
		is "$(cat "$here/$file")" new "O4: so does that of a program which has not run since"
	else
		skip 'this machine was too slow: the program has run by now'
	fi
	wait $!
done <<'WAYS'
new file file
next release release/file
WAYS
ok "once it has run, a path is walked only once again" wait_for 15 walks_once
done_testing
