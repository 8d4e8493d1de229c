# lib.sh: what lifetimes.t and ephemeral.t share.  $A, $B and $C are the mounts of three hosts.
# shellcheck shell=bash disable=SC2016,SC2034,SC2154

life() { getfattr --only-values -n gov.lifetime "$1" 2>/dev/null; }
xattr() { getfattr --only-values -n "gov.$2" "$1" 2>/dev/null; }
gone() { [ ! -e "$1" ] && [ ! -L "$1" ]; }
there() { [ -e "$1" ] || [ -L "$1" ]; }
gone_everywhere() { gone "$A/$1" && gone "$B/$1" && gone "$C/$1"; }
shows() { [ "$(cat "$1")" = "$2" ]; }
ended() { ! kill -0 "$1"; }
# afterwards: what a close or a process's end before it does to files on host 1 is
# done, and host 2 shows it: a later close, and a later end, have had their effect.
afterwards() {
	bash -c 'exec 8> "$1.process" 9> "$1.open"
		setfattr -n gov.lifetime -v process /proc/self/fd/8
		setfattr -n gov.lifetime -v open /proc/self/fd/9' - "$A/config/later"
	wait_for 5 gone "$A/config/later.process" &&
	    wait_for 5 gone "$A/config/later.open" && sync_host "$B"
}
has_life() { [ "$(life "$1")" = "$2" ]; }
holder() { # FILE: a shell that has it open, and a child that has it too
	bash -c 'exec 8> "$1"
		setfattr -n gov.lifetime -v open /proc/self/fd/8
		echo content >&8
		sleep 100 & echo $! > "$2"; wait' - "$1" "$tmp/child" \
		{tap_out}>&- {tap_err}>&- &
	holder=$!
	disown
}
process() { # FILE: a process that has closed it again
	python3 -c 'import os, sys, time
fd = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)
os.setxattr(fd, "gov.lifetime", b"process")
os.write(fd, b"here\n")
os.close(fd)
time.sleep(100)' "$1" {tap_out}>&- {tap_err}>&- &
	process=$!
	disown
}
