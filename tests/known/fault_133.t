#!/usr/bin/env bash
# Known fault 133: a write that waits behind a commit that times out replaces the next holder's.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
cluster add observer > /dev/null && cluster ready 60
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 2000/' "$(cluster conf 2)"
cluster restart 2 && cluster ready 60

# Prints the content.  The fault keeps host 2 from learning the result of its first write.
content_after() { # HOST FAULT VALUE OPEN-FLAG
	printf old > "$(host 1)/config/data" && sync_host "$(host 2)"
	python3 - "$(state "$1")" "$2" "$3" "$4" "$(host 2)" "$(state 2)" "$(host 1)" <<-'PY' || return
	import contextlib, fcntl, os, re, subprocess, sys, threading, time
	faulty, fault, value, flag, here, state, there = sys.argv[1:]
	def debug(verb, state, *args):
	    return subprocess.check_output(['gov', 'debug', verb, '--state', state, *args], text=True)
	def count_commands():
	    metrics = debug('metrics', state)
	    return int(re.search(r'^govfs_commands_proposed (\d+)', metrics, re.M)[1])
	def attempt(call, *args):
	    with contextlib.suppress(OSError):
	        call(fd, *args)
	fd = os.open(f'{here}/config/data', os.O_WRONLY | getattr(os, flag))
	fcntl.flock(fd, fcntl.LOCK_EX)
	n_commands = count_commands()
	debug('fault', faulty, '--', fault, value)
	attempt(os.pwrite, b'one', 0)
	while count_commands() == n_commands:
	    time.sleep(0.02)
	attempt(os.pwrite, b'two', 0)
	unlock = threading.Thread(target=attempt, args=[fcntl.flock, fcntl.LOCK_UN])
	unlock.start()
	while unlock.is_alive() and count_commands() < n_commands + 2:
	    time.sleep(0.05)
	debug('fault', faulty, '--', fault, '0')
	unlock.join()
	with open(f'{there}/config/data', 'r+') as f:
	    fcntl.flock(f, fcntl.LOCK_EX)
	    f.truncate()
	    f.write('new')
	while subprocess.run(['gov', 'sync', here], capture_output=True).returncode != 0:
	    time.sleep(0.1)
	attempt(os.fsync)
	attempt(os.close)
	PY
	sync_host "$(host 1)" && cat "$(host 1)/config/data"
}
known_fault 133 "$(content_after 1 wal_sync_hold 1 O_WRONLY)" two new 'L3: no write follows its release'
is "$(content_after 1 wal_sync_hold 1 O_SYNC)" new 'the workaround: none does with O_SYNC'
is "$(content_after 2 net_drop_in -1 O_APPEND)" new 'L3: no append does if its host was read-only'
done_testing
