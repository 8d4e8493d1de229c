#!/bin/bash
# F6: attributes, set and read by a name whose file another host replaces.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr getfattr
patient_up 2
a=$(host 1)/config b=$(host 2)/config

# late COMMAND...: on host 1, and host 2 doesn't show it yet
late() {
	rm -f "$a/f"
	echo old > "$a/f"
	sync_host "$(host 2)"
	stat "$b/f" > /dev/null
	lag 2
	(cd "$a" && "$@") || bail_out "this has failed: $*"
}
replace() { echo new > t && mv t f; }
# shellcheck disable=SC2317 # called by ok
py() { python3 -c "import os, sys; f = sys.argv[1]; $1" "$b/f"; }
found() { sync_host "$(host 1)" && "$@" "$a/f"; }

late replace
ok "F6: chmod of a name that was just replaced succeeds" racing 2 chmod 600 "$b/f"
is "$(found stat -c %a)" 600 "and the new file has that mode"
late replace
ok "so does truncate(2)" racing 2 py 'os.truncate(f, 2)'
is "$(found cat)" ne "and the new file is cut"
late replace
ok "and utimes(2)" racing 2 py 'os.utime(f, (5, 5))'
is "$(found stat -c %Y)" 5 "and the new file has that time"
late replace
ok "and setxattr(2)" racing 2 setfattr -n user.a -v b "$b/f"
is "$(found getfattr --absolute-names --only-values -n user.a)" b "and the new file has that"
ok "the replay was late enough for the kernel to walk again" \
    test "$(metric 2 govfs_estale)" -gt 0
late rm f
like "$(racing 2 chmod 600 "$b/f" 2>&1)" "*No such file*" "a name that was removed is said to be"

# again COMMAND...: f is replaced once more while its second walk waits
again() {
	local pid
	late replace
	"$@" "$b/f" 2> /dev/null &
	pid=$!
	wait_for 5 is_waiting_on 2
	(cd "$a" && replace)
	gov sync --state "$(state 2)" > /dev/null
	end_lag 2
	wait $pid
}
ok "F6: chmod succeeds where the new file is replaced, too" again chmod 600
again setfattr -n gov.lifetime -v ttl=1h
like "$? $(found getfattr --absolute-names --only-values -n gov.lifetime)" \
    "@(1 forever|0 ttl=*)" "who sets gov.lifetime then is told of no success without effect"

# twice FIRST: one thread does that to f, which is replaced, and then changes a name that is
# replaced after that.  Its user is nobody, who owns f and g.
twice() {
	rm -rf "$a/d"
	install -d -m 777 "$a/d"
	sync_host "$(host 2)"
	python3 - "$a/d" "$b/d" "$1" "$GOV" "$(state 2)" <<-'PY'
	import os, subprocess, sys
	a, b, first, gov, state = sys.argv[1:]
	def publish(name, owner):
	    subprocess.run(['sh', '-ec', 'echo > t; chmod 666 t; chown %d t; mv t %s' %
	        (owner, name)], cwd=a, check=True)
	def debug(*args):
	    subprocess.run([gov, 'debug', '--state', state, *args], check=True)
	def as_nobody(call, name, *args):
	    # Like racing in lib.sh, but this thread must make both calls.
	    release = subprocess.Popen(['bash', '-c', """
	        until read -t 0 || $0 debug --state $1 metrics | grep -q '^govfs_parked [1-9]'
	        do sleep 0.02; done; $0 debug --state $1 fault replay_hold 0""", gov, state],
	        stdin=subprocess.PIPE, cwd='/')
	    os.seteuid(65534)
	    try:
	        call(name, *args)
	    except PermissionError:
	        print('refused', end=' ')
	    os.seteuid(0)
	    release.communicate()
	os.chdir(b)
	if first == 'refresh':
	    os.setxattr(a, 'gov.lifetime', b'ttl=1h')
	publish('f', 65534)
	publish('g', 65534)
	subprocess.run([gov, 'sync', b], stdout=subprocess.DEVNULL, check=True)
	debug('fault', 'parking_hold', '1')
	debug('fault', 'replay_hold', '1')
	if first == 'refresh':
	    publish('f', 65534)
	    as_nobody(os.utime, 'f')
	else:
	    publish('f', 0)
	    as_nobody(os.chmod, 'f', 0o640)
	name = 'g' if first == 'refused' else 'f'
	debug('fault', 'replay_hold', '1')
	publish(name, 65534)
	as_nobody(*((os.truncate, name, 7) if first == 'cut' else (os.chmod, name, 0o600)))
	subprocess.run([gov, 'sync', a], stdout=subprocess.DEVNULL, check=True)
	got = os.stat(a + '/' + name)
	print(got.st_size if first == 'cut' else '%o' % (got.st_mode & 0o777))
	PY
}
is "$(twice refresh)" 600 "F6: chmod has its effect after a second try that was a refresh"
is "$(twice refused)" "refused 600" "and after one that the kernel has refused"
is "$(twice cut)" "refused 7" "so has truncate(2) of that very name"

kind() { getfattr --absolute-names -d "$1" | sed -n 2p; }
late setfattr -n user.kind -v old f
end_lag 2
exec {old}< "$b/f"
fault 2 replay_hold 1
(cd "$a" && echo new > t && setfattr -n user.kind -v new t && mv t f)
wait_for 10 same 1 2
is "$(kind "$b/f")" 'user.kind="old"' "O3: while the old file is shown, so are its attributes"
fault 2 replay_hold 0
sync_host "$(host 2)"
is "$(kind "$b/f")" 'user.kind="new"' "then those of the new one"
is "$(kind "/proc/$$/fd/$old")" 'user.kind="old"' "who has the old one open keeps them"
exec {old}<&-

echo old > "$a/f"
sync_host "$(host 2)"
(cd "$a" && until [ -e "$tmp/enough" ]; do replace; done) {tap_out}>&- {tap_err}>&- &
publisher=$!
ok "F6: none fails beside a host that replaces it all the time" py '
for i in range(150):
    os.chmod(f, 0o644 | i & 1); os.utime(f); os.truncate(f, i); os.setxattr(f, "user.a", b"%d" % i)'
touch "$tmp/enough"
wait "$publisher"
ok "the hosts are equal" wait_for 10 same 1 2
done_testing
