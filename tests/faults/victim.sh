# victim.sh: programs on a host that is about to fail.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154

# register FILE [LOCK]: becomes a process that owns the ephemeral file, and holds the lock
register() {
	exec python3 -c 'import fcntl, os, signal, sys
for lock in sys.argv[2:]:
    fcntl.flock(os.open(lock, os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX)
open(sys.argv[1], "w").close()
signal.pause()' "$@"
}
heartbeat() {
	exec python3 -c 'import os, sys, time
while True:
    os.utime(sys.argv[1])
    time.sleep(0.5)' "$1" 2> /dev/null
}

has_waiters() { [ "$(grep -c ^waits "$peer/.gov/locks/config/queue$round")" = "$1" ]; }
is_registered() { [ -e "$peer/owned/$1$round" ]; }

# start_victim_programs VICTIM HEALTHY TTL: a lock holder, a waiter, a heartbeat and a service on
# the victim.  A second waiter, on the healthy host, queues behind the first.
start_victim_programs() {
	local sick
	sick=$(host "$1") peer=$(host "$2") round=$((${round:-0} + 1))
	mkdir -p "$peer/owned"
	setfattr -n gov.lifetime -v process "$peer/owned"
	touch "$peer/config/"{held,queue}"$round" "$peer/status/beat$round"
	gov ttl "$peer/status/beat$round" "$3s" > /dev/null
	sync_host "$sick"
	heartbeat "$sick/status/beat$round" &
	doomed=($!)
	register "$sick/owned/holder$round" "$sick/config/held$round" &
	doomed+=($!)
	register "$peer/owned/blocker$round" "$peer/config/queue$round" &
	doomed+=($!)
	register "$sick/owned/service$round" "$sick/config/kept$round" &
	service=$!
	for name in holder blocker service; do wait_for 10 is_registered "$name"; done
	flock "$sick/config/queue$round" touch "$tmp/sick_waiter$round" 2> /dev/null &
	sick_waiter=$!
	wait_for 10 has_waiters 1
	flock "$peer/config/queue$round" touch "$tmp/healthy_waiter$round" &
	wait_for 10 has_waiters 2
}

# Also frees the lock that the waiters want.
kill_victim_programs() { kill "${doomed[@]}" 2> /dev/null; }

check_victim_programs() { # LABEL
	ok "L3: $1: the dead holder's lock is free" wait_for 3 flock -n "$peer/config/held$round" true
	ok "L2: $1: a healthy waiter gets its lock" wait_for 3 test -e "$tmp/healthy_waiter$round"
	ok "T5: $1: the dead holder is deregistered" wait_for 3 test ! -e "$peer/owned/holder$round"
	ok "T2: $1: the dead heartbeat expires" wait_for 3 test ! -e "$peer/status/beat$round"
}

check_service() { # LABEL
	ok "T5: $1: a running service stays registered" is_registered service
	nok "L4: $1: and keeps its lock" flock -n "$peer/config/kept$round" true
}

check_sick_waiter() { # LABEL
	ok "L2: $1: the victim's waiter gets its lock in the end" \
	    wait_for 10 test -e "$tmp/sick_waiter$round"
}

stop_victim_programs() { kill "$service" "$sick_waiter" 2> /dev/null; }
