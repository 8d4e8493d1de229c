#!/usr/bin/env bash
# O9: another govfsd takes this one's place, under the programs that use the mount.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
cluster_up 3
run_actors order/restart.py

mkdir "$(host 1)/config/drafts"
ok "what was written by then goes on" python3 "$GOV_SRC/tests/order/drafts.py" \
    "$(host 1)/config/drafts" "$GOV_SRC/examples/cluster" "$DIR" restart 1

# Each file twice, and not read before: what it shows goes from one process to the next.
# shellcheck disable=SC2016
ok "F1: what is open shows its file, however often another takes over" bash -euc '
	for n in {11..19}; do echo "$n" > "$0/$n"; done
	exec 10< "$0/11"
	"$@" restart 1
	for n in {11..19}; do eval "exec $n< $0/$n"; done
	for n in {11..19}; do eval "exec $((n + 10))< $0/$n"; done
	"$@" restart 1
	for n in {11..19}; do [ "$(cat <&"$n")$(cat <&"$((n + 10))")" = "$n$n" ]; done' \
    "$(host 1)/config/drafts" "$GOV_SRC/examples/cluster" "$DIR"

# ---- history that is being read ----

# shellcheck disable=SC2317
exported() { gov log --git-fast-export "$(host 1)/config"; }
# Its reader waits, and so it does, until another daemon is there.
# shellcheck disable=SC2317
exported_beside() {
	set -o pipefail
	exported | { head -c 1 && cluster restart 1 && cat; }
}
ok "history can be exported" exported > "$tmp/exported"
ok "so it can while another takes over" exported_beside > "$tmp/beside"
ok "and is all there" cmp <(grep -v ^progress "$tmp/exported") <(grep -v ^progress "$tmp/beside")
rm "$tmp/exported" "$tmp/beside"

# ---- one that would not start ----

logged() { grep -q "$2" "$DIR/$1/log"; }
conf=$(cluster conf 1)
cp "$conf" "$tmp/conf"
echo "no such = thing" >> "$conf"
kill -HUP "$(cluster pid 1)"
ok "a configuration that is wrong is said to be" \
    wait_for 10 logged 1 "failed its startup check"
cp "$tmp/conf" "$conf"
ok "and nothing has changed" cp "$tmp/conf" "$(host 1)/config/conf"

# ---- one that is too far behind ----

fault 1 replay_queue 1
fault 1 replay_hold 1
for i in 1 2 3; do echo "$i" > "$(host 2)/config/behind$i"; done
kill -HUP "$(cluster pid 1)"
ok "a host that can't show what others change in time is left alone" \
    wait_for 20 logged 1 "cannot reload while the mount is lagging"
fault 1 replay_hold 0
fault 1 replay_queue 0
ok "and goes on" wait_for 10 grep -q 3 "$(host 1)/config/behind3"
ok "until it can" cluster restart 1

# ---- told several things at once ----

gone() { ! kill -0 "$1" 2> /dev/null; }
up_again() { cluster start 3 && cluster ready 20; }
# Each time it comes at another moment of the replacement.
stopped_during() {
	local pid ms
	for ms in 000 015 040 080 130; do
		pid=$(cluster pid 3)
		kill -HUP "$pid"
		sleep "0.$ms"
		kill -TERM "$pid"
		wait_for 5 gone "$pid" && up_again || return 1
	done
}
ok "a stop counts, whenever it comes while another takes over" stopped_during
tells() { sed -i "/^log/d; /^\[host\]/a log = $1" "$(cluster conf 3)"; }
for ms in 000 020 070; do
	tells error
	cluster restart 3
	: > "$DIR/3/log"
	kill -HUP "$(cluster pid 3)"
	sleep "0.$ms"
	tells debug
	kill -HUP "$(cluster pid 3)"
	ok "so does a second reload" wait_for 10 logged 3 debug:
done

# ---- restarted by a service manager ----

# managed COMMAND...: the daemon that the manager has started now
managed() { pgrep -P "$manager" -f "^$GOVFSD" > "$tmp/pid"; }
another() { managed && [ "$(cat "$tmp/pid")" != "$1" ]; }
serves() { timeout 5 cat "$(host 2)/config/conf" > /dev/null; }
succeeded() {
	local was
	was=$(cat "$tmp/pid")
	# As systemd does when ExecStop has ended; at once, on a busy machine.
	kill -STOP "$was"
	kill -WINCH "$was"
	kill -TERM "$was"
	kill -CONT "$was"
	wait_for 10 another "$was"
}
restarted() { succeeded && serves; }
# For a moment there is the empty directory below.
mounted_anew() { succeeded && wait_for 10 serves 2> /dev/null; }
if [[ $(ldd "$GOVFSD") = *libsystemd* ]]; then
	cluster kill 2
	umount -l "$(host 2)"
	sed -i "/^\[host\]/a mountpoint = $(host 2)" "$(cluster conf 2)"
	python3 "$GOV_SRC/tests/operating/manager.py" "$tmp/notify" "$GOVFSD" \
	    -c "$(cluster conf 2)" --state "$(state 2)" \
	    2>> "$DIR/2/log" {tap_out}>&- {tap_err}>&- &
	manager=$!
	wait_for 10 managed
	wait_for 10 serves
	exec {held}< "$(host 2)/config/conf" {lock}> "$(host 2)/locks/lock"
	flock "$lock"
	ok "it leaves the mount to the next" restarted
	ok "again and again" restarted
	kill -HUP "$(cat "$tmp/pid")"
	ok "beside a reload, too" restarted
	cp "$(cluster conf 2)" "$tmp/conf2"
	echo "no such = thing" >> "$(cluster conf 2)"
	ok "a mistake in the configuration is no outage" restarted
	ok "and is said" logged 2 "keeping the previous configuration"
	ok "as long as it is there" restarted
	cp "$tmp/conf2" "$(cluster conf 2)"
	ok "until it is mended" restarted
	is "$(cat <&"$held")" "$(cat "$tmp/conf")" "what is open stays open"
	nok "and what is locked, locked" flock -n "$(host 3)/locks/lock" true
	exec {held}<&- {lock}>&-
	touch "$tmp/notify.loses"
	ok "without all that it left the mount is made anew" mounted_anew
	rm "$tmp/notify.loses"
	managed
	sed -i "s|^mountpoint = .*|mountpoint = $tmp/elsewhere|" \
	    "$(cluster conf 2)"
	kill -HUP "$(cat "$tmp/pid")"
	ok "another mountpoint takes a stop and a start" \
	    wait_for 10 logged 2 "mountpoint or state directory has changed"
	ok "(until then it goes on)" serves
	kill -WINCH "$(cat "$tmp/pid")"
	kill -TERM "$(cat "$tmp/pid")"
	ok "so then it stops, and unmounts" wait "$manager"
	nok "(so it is gone)" mountpoint -q "$(host 2)"
else
	skip "it was built without libsystemd"
fi
done_testing
