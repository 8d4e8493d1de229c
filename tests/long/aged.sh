# aged.sh: what the tests of an aged cluster share.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154
. "$GOV_SRC/tests/archive.sh"

DAY=86400

# use_shifted_clock: programs that start from now on have the wall clock that shift_clock moves
use_shifted_clock() {
	make_tmp
	cc -D_GNU_SOURCE -shared -fPIC -o "$tmp/shift_clock.so" \
	    "$GOV_SRC/tests/long/shift_clock.c" -ldl || bail_out 'cannot compile shift_clock.c'
	truncate -s 1000000000 "$tmp/shift"
	chmod 644 "$tmp/shift" "$tmp/shift_clock.so"
	export SHIFT_CLOCK=$tmp/shift LD_PRELOAD=$tmp/shift_clock.so
}
shift_clock() { truncate -s "$(printf %+d "$1")" "$SHIFT_CLOCK"; } # SECONDS

dates_reach() {
	date +%N > "$(host 1)/config/probe" && (($(stat -c %Y "$(host 1)/config/probe") >= $1))
}
# await_cluster_time: new commits are dated no earlier than the present second of the clocks
await_cluster_time() { wait_for 5 dates_reach "$(date +%s)"; }

# History expires only in whole blocks of 32 revisions, and when another block ends.
# shellcheck disable=SC2120
end_history_block() { # [HOST]
	local n probe=$DIR/${1:-1}/gov/config/probe
	for n in {1..32}; do echo "$n" > "$probe"; done
}

# live DAYS: that time passes while the cluster runs
live() {
	end_history_block
	shift_clock $(($1 * DAY))
	fault "$(cluster leader)" lived_s $(($1 * DAY))
	await_cluster_time
}
# has_forgotten REVISION: history is pruned by commits, so this makes one
has_forgotten() { dates_reach 0 && [ ! -e "$(host 1)/.gov/rev/$1" ]; }

# save_and_print_time FILE TEXT: prints a time after this save, and before any later one
save_and_print_time() {
	echo "$2" > "$1" && shift_clock 2 && await_cluster_time && date -u +%FT%TZ &&
	    shift_clock 2 && await_cluster_time
}

has() { sync_host "$(host "$1")" && [ "$(cat "$(host "$1")/config/$2")" = "$3" ]; } # HOST NAME TEXT

# hold_lock: a background process takes a lock and creates an ephemeral file on host 1
hold_lock() {
	python3 - "$(host 1)" "$tmp/holder" > /dev/null {tap_out}>&- {tap_err}>&- <<-'PY' &
	import fcntl, os, signal, sys
	lock = os.open(f'{sys.argv[1]}/locks/held', os.O_RDWR | os.O_CREAT)
	fcntl.flock(lock, fcntl.LOCK_EX)
	os.close(os.open(f'{sys.argv[1]}/config/ephemeral', os.O_WRONLY | os.O_CREAT))
	os.setxattr(f'{sys.argv[1]}/config/ephemeral', 'gov.lifetime', b'session')
	open(sys.argv[2], 'w').close()
	signal.pause()
	PY
	holder=$!
	wait_for 5 test -e "$tmp/holder" || bail_out 'cannot take the lock'
}
# keeps_lock HOST: seen from this other host, the lock is held and the ephemeral file exists
keeps_lock() {
	sync_host "$(host "$1")" && [ -e "$(host "$1")/config/ephemeral" ] || return
	flock -n -E 9 "$(host "$1")/locks/held" true
	[ $? = 9 ]
}
passes_lock() { kill "$holder" && flock -w 60 "$(host "$1")/locks/held" true; } # HOST
