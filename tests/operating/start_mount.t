#!/usr/bin/env bash
# What a start finds at its mountpoint, and what a daemon that hangs leaves there.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

daemon() { # its log goes to $tmp/log; $pid
	"$GOVFSD" -c "$tmp/conf" --state "$tmp/state" "$@" > /dev/null 2> "$tmp/log" \
	    {tap_out}>&- {tap_err}>&- &
	pid=$!
}
mounted() { mountpoint -q "$1"; }
gone() { ! kill -0 "$pid" 2> /dev/null; }
stop() { kill "$pid"; wait "$pid"; }
takes() { echo x > "$1/config/x"; }

make_tmp
cd "$tmp" || exit
# An address of its own: others on this machine may have the usual one.
address=127.$((RANDOM % 255)).$((RANDOM % 255)).1
"$GOV" init --state "$tmp/state" -c "$tmp/conf" --listen "$address:7440" > /dev/null

daemon "$tmp/gov"
ok "the mountpoint is made" wait_for 10 takes "$tmp/gov"
nok "a second daemon doesn't mount there" \
    "$GOVFSD" -c "$tmp/conf" --state "$tmp/state" "$tmp/gov" 2> "$tmp/why"
like "$(cat "$tmp/why")" '*another govfsd is mounted there*' "and says why"

"$GOV" init --state "$tmp/state2" > /dev/null
: > "$tmp/why"
"$GOVFSD" --state "$tmp/state2" "$tmp/gov2" 2> "$tmp/why" {tap_out}>&- {tap_err}>&- &
second=$!
ok "another tree is mounted beside it" wait_for 10 takes "$tmp/gov2"
kill "$second"
wait "$second"

# The kernel goes on telling what it knows of the directory.
ls -l "$tmp/gov" > /dev/null
kill -9 "$pid"
wait "$pid" 2> /dev/null
stat "$tmp/gov" > /dev/null
daemon "$tmp/gov"
ok "after kill -9 the next one does" wait_for 10 takes "$tmp/gov"

kill -STOP "$pid"
: > "$tmp/why"
"$GOVFSD" -c "$tmp/conf" --state "$tmp/state" "$tmp/gov" 2> "$tmp/why" &
second=$!
ok "a stopped one keeps no start from ending" wait_for 10 grep -q stopped \
    "$tmp/why"
wait "$second"
kill -CONT "$pid"
ok "and goes on afterwards" wait_for 10 takes "$tmp/gov"

kill -9 "$pid"
wait "$pid" 2> /dev/null
daemon gov/
ok "as a relative name, with a slash" wait_for 10 takes "$tmp/gov"
stop
nok "a stop unmounts" mounted "$tmp/gov"

# ---- under systemd, which starts others when it is told ----

listen() { # MESSAGE: until a daemon has said it; $told
	rm -f "$tmp/notify"
	python3 - "$tmp/notify" "$1" <<-'PY' &
		import socket, sys
		s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
		s.bind(sys.argv[1])
		s.settimeout(60)
		while sys.argv[2].encode() not in s.recv(4096):
		    pass
	PY
	told=$!
	wait_for 10 test -S "$tmp/notify"
}
listen READY=1
NOTIFY_SOCKET=$tmp/notify daemon "$tmp/gov"
if ldd "$GOVFSD" | grep -q libsystemd; then
	ok "systemd is told when the tree is there" wait $told
	ok "... and takes changes" takes "$tmp/gov"
else
	kill $told
	skip "built without libsystemd"
	wait_for 10 takes "$tmp/gov"
fi
stop
if ldd "$GOVFSD" | grep -q libsystemd; then
	# One of two is not ready before ten seconds.
	"$GOV" init --state "$tmp/state3" -c "$tmp/conf3" --name a \
	    --members "a=1f@$address:7440,b=2f@$address:9" > /dev/null
	listen EXTEND_TIMEOUT_USEC=
	NOTIFY_SOCKET=$tmp/notify "$GOVFSD" -c "$tmp/conf3" --state "$tmp/state3" \
	    "$tmp/gov3" 2> /dev/null {tap_out}>&- {tap_err}>&- &
	pid=$!
	ok "a start that takes long asks for more time" wait $told
	stop
fi

# ---- a loop that stands still ----

daemon "$tmp/gov"
wait_for 10 takes "$tmp/gov"
"$GOV" debug fault --state "$tmp/state" loop_hang 1
hangs() { ! timeout 3 "$GOV" debug metrics --state "$tmp/state" > /dev/null; }
wait_for 10 hangs
ls "$tmp/gov/config" > "$tmp/out" 2>&1 &
reader=$!
ok "a daemon whose loop hangs ends" wait_for 40 gone
exits 2 "who waited for it is told" wait "$reader"
like "$(cat "$tmp/log")" '*watchdog: the event loop has been stuck for 30 s*' \
    "the log says what it was"
nok "the mount fails, and shows nothing else" ls "$tmp/gov" 2> /dev/null
daemon "$tmp/gov"
ok "until the next one takes it over" wait_for 10 takes "$tmp/gov"
stop
done_testing
