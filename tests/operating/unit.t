#!/usr/bin/env bash
# What the unit runs when govfsd stops, as systemd runs it: on a mount that is in use, on what
# a crash or a restart leaves, and where there is none.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
unit=$GOV_BUILD/examples/systemd/govfs.service
[ -s "$unit" ] || skip_all "there is no $unit"

# unit_runs KEY NAME=VALUE...: that line of the unit, in that environment and no other
unit_runs() {
	python3 - "$unit" "$GOVFSD -c $(cluster conf 1) --state $(state 1)" \
	    "$tmp/bin:/usr/sbin:/usr/bin:/sbin:/bin" "$@" <<-'PY'
	import os, re, shlex, sys
	unit, govfsd, path, key, *env = sys.argv[1:]
	line = re.search(rf'^{key}=-(.*)', open(unit).read().replace('\\\n', ' '), re.M)[1]
	args = [word.replace('$$', '$').replace('%n', 'govfs.service')
	    for word in shlex.split(line)]
	args = [re.sub(r'\S+/govfsd\b', govfsd, word) for word in args]
	os.execve(args[0], args, dict([('PATH', path)] + [e.split('=', 1) for e in env]))
	PY
}
# The service manager's answer.
job() { echo "123 govfs.service $1 running" > "$tmp/jobs"; }
start() {
	"$GOVFSD" -c "$(cluster conf 1)" --state "$(state 1)" 2>> "$DIR/1/log" \
	    {tap_out}>&- {tap_err}>&- &
	pid=$!
	wait_for 20 serves
}
serves() { ls "$(host 1)/config" > /dev/null; } # of a dead one the kernel knows names
mounted() { mountpoint -q "$(host 1)" || dead; }
dead() { [[ $(LC_ALL=C ls "$(host 1)" 2>&1) == *'endpoint is not connected'* ]]; }

cluster_up 1
echo first > "$(host 1)/config/first"
cluster down
mkdir "$tmp/bin"
printf '#!/bin/sh\ncat "%s"\n' "$tmp/jobs" > "$tmp/bin/systemctl"
printf '#!/bin/sh\necho >> "%s"; exec /bin/sleep "$@"\n' "$tmp/slept" > "$tmp/bin/sleep"
chmod +x "$tmp"/bin/*
sed -i "/^\[host\]/a mountpoint = $(host 1)" "$(cluster conf 1)"

# ---- a stop, while programs use it ----

start
job stop
exec {held}< "$(host 1)/config/first"
ok "ExecStop leaves a stop to the signal behind it" unit_runs ExecStop MAINPID="$pid"
is "$(cat "$(host 1)/config/first")" first "so it is served until then"
kill "$pid"
ok "the daemon ends, though a file is open" wait "$pid"
ok "ExecStopPost finds nothing to do" unit_runs ExecStopPost SERVICE_RESULT=success
nok "and nothing is mounted" mounted
exec {held}<&-
ok "nor does it when it is asked again" unit_runs ExecStopPost SERVICE_RESULT=success

# ---- a crash ----

start
kill -9 "$pid"
wait "$pid" 2> /dev/null
ok "a crash leaves a mount that is dead" dead
ok "ExecStopPost lets it be" unit_runs ExecStopPost SERVICE_RESULT=signal
ok "so that nobody writes below" dead
job restart
rm -f "$tmp/slept"
unit_runs ExecStop MAINPID="$pid" 2> /dev/null
nok "ExecStop doesn't wait for who is dead" test -e "$tmp/slept"
unit_runs ExecStop 2> /dev/null
nok "nor for nobody" test -e "$tmp/slept"
start
ok "the next one serves there" serves

# ---- a restart ----

kill "$pid"
wait "$pid"
if ldd "$GOVFSD" | grep -q libsystemd; then
	# The next one never comes.
	printf '#!/bin/sh\n[ ! -e "%s" ] || exit 1\n: > "%s"\nexec "$@"\n' "$tmp/once" \
	    "$tmp/once" > "$tmp/bin/once"
	chmod +x "$tmp/bin/once"
	python3 "$GOV_SRC/tests/operating/manager.py" "$tmp/notify" "$tmp/bin/once" "$GOVFSD" \
	    -c "$(cluster conf 1)" --state "$(state 1)" 2>> "$DIR/1/log" \
	    {tap_out}>&- {tap_err}>&- &
	manager=$!
	wait_for 20 serves
	pid=$(pgrep -P "$manager")
	ok "ExecStop has it leave the mount to the next" unit_runs ExecStop MAINPID="$pid"
	kill "$pid"
	wait "$manager"
	ok "which is there" mounted
	ok "ExecStopPost keeps it for that" unit_runs ExecStopPost SERVICE_RESULT=success
	ok "..." mounted
	job stop
	ok "but not when a stop came meanwhile" unit_runs ExecStopPost SERVICE_RESULT=success
	nok "..." mounted
else
	skip "it was built without libsystemd"
fi
done_testing
