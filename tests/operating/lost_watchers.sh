# lost_watchers.sh: watchers and crashes for the tests of the notice watches-lost, on host 1.
# shellcheck shell=bash disable=SC2034,SC2154

# start_watcher NAME [UID [COPIES]]: a program that watches /config, and ignores IN_UNMOUNT.
# SIGUSR1 makes it watch again, SIGUSR2 closes its descriptor, and SIGHUP removes the newest watch.
# Sets $watcher.
start_watcher() {
	local ready=$tmp/watcher.$((++n_watchers))
	python3 - "$(host 1)/config" "$1" "${2:-0}" "${3:-1}" > "$ready" \
	    {tap_out}>&- {tap_err}>&- <<-'END' &
	import ctypes, os, signal, sys
	path, name, uid, copies = sys.argv[1:]
	libc = ctypes.CDLL(None)
	signals = {signal.SIGUSR1, signal.SIGUSR2, signal.SIGHUP}
	signal.pthread_sigmask(signal.SIG_BLOCK, signals)
	os.setuid(int(uid))
	libc.prctl(15, os.fsencode(name))  # PR_SET_NAME
	fd = libc.inotify_init()
	watch = libc.inotify_add_watch(fd, path.encode(), 8)
	assert watch > 0
	for _ in range(int(copies) - 1):
	    if os.fork() == 0:
	        libc.prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG
	        signal.pause()
	print('ready')
	while True:
	    received = signal.sigwait(signals)
	    if received == signal.SIGUSR1:
	        watch = libc.inotify_add_watch(fd, path.encode(), 8)
	    elif received == signal.SIGHUP:
	        libc.inotify_rm_watch(fd, watch)
	    else:
	        os.close(fd)
	END
	watcher=$!
	wait_for 10 test -s "$ready" || bail_out 'a watcher does not start'
}
n_watchers=0

# The other threads of a killed process outlive the first one, and keep its files open.
has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$1"/task/*/status; }

# end_daemon SIGNAL
end_daemon() {
	local pid
	pid=$(cluster pid 1)
	mapfile -d '' daemon_command < "/proc/$pid/cmdline"
	kill -s "$1" "$pid"
	wait_for 10 has_exited "$pid"
}

# As under systemd, the new daemon finds the dead mount.  `cluster start` would remove it first.
start_daemon() {
	setsid "${daemon_command[@]}" < /dev/null >> "$DIR/1/log" 2>&1 {tap_out}>&- {tap_err}>&- &
	echo $! > "$DIR/1/pid"
	disown
	wait_for 10 grep -q '^ok' "$(host 1)/.gov/health" || bail_out 'govfsd does not start'
}

# notice JQ-FILTER [COMMAND...]: a part of the notice, as the command's user sees it.
notice() {
	"${@:2}" "$GOV" health --json "$(host 1)" |
	    jq -r ".notices[] | select(.code == \"watches-lost\") | $1"
}

names() { [ "$(notice '.programs[].pid' | sort)" = "$(printf '%s\n' "$@" | sort)" ]; } # PID...
gauge_is() { [ "$(metric 1 govfs_lost_watchers)" = "$1" ]; }

# A signal must not end the clean-up before it has stopped the cluster.
# shellcheck disable=SC2046
trap 'trap : INT TERM HUP; kill -KILL $(jobs -p) 2> /dev/null; wait 2> /dev/null; tap_cleanup' EXIT
