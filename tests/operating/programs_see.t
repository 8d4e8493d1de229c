#!/usr/bin/env bash
# O4, O9: the recipe "Read the newest value", and what operate.md says that a program sees.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3 setpriv
patient_up 3
here=$(host 2)/config there=$(host 1)/config

recipe() { sed -n "/^\`\`\`$1/,/^\`\`\`/{/^\`\`\`/d; s,/gov/config,$here,; p}" "$GOV_SRC/docs/recipes.md"; }
as_user() { setpriv --reuid 4701 --regid 4701 --clear-groups "$@"; }
replace() { echo "$1" > "$there/new" && mv "$there/new" "$there/app.conf"; }

# reads_newest LANGUAGE COMMAND...
reads_newest() {
	rm -f "$there/app.conf" && sync_host "$here"
	nok "$1: the file is missing" test -e "$here/app.conf"
	lag 2 && replace "$1"
	nok "$1: a lagging host does not show the new file" test -e "$here/app.conf"
	is "$(racing 2 as_user "${@:2}")" "$1" "$1: the recipe reads it"
}
reads_newest Python /usr/bin/python3 -c "$(recipe python)"
if command -v go > /dev/null; then
	cat > "$tmp/newest.go" <<-GO
	package main
	import ("os"; "path/filepath"; "syscall")
	$(recipe go)
	func main() { data, _ := readNewest(os.Args[1]); os.Stdout.Write(data) }
	GO
	(cd "$tmp" && go build -o newest newest.go)
	reads_newest Go "$tmp/newest" "$here/app.conf"
else
	skip 'Go is not installed'
fi

is "$(find "$(host 2)" -path '*/.gov*')" '' 'a walk of the tree does not find history'

# program FIFO: opens a file, locks it and begins a save.  After FIFO has been closed, it prints the
# results of a read and of the close.
program() {
	replace old && echo old > "$there/saved" && sync_host "$here"
	python3 - "$here" "$@" {tap_out}>&- {tap_err}>&- <<-'PY'
	import errno, fcntl, os, sys
	reader = os.open(sys.argv[1] + '/app.conf', os.O_RDONLY)
	fcntl.flock(reader, fcntl.LOCK_EX)
	writer = os.open(sys.argv[1] + '/saved', os.O_WRONLY | os.O_TRUNC)
	os.write(writer, b'new\n')
	print('ready', flush=True)
	with open(sys.argv[2]) as event:
	    event.read()
	for call in (lambda: os.pread(reader, 9, 0), lambda: os.close(writer)):
	    try:
	        call()
	        print('ok')
	    except OSError as error:
	        print(errno.errorcode[error.errno])
	PY
}
# sees COMMAND: prints the lock's state after COMMAND, the program's results, and the saved file.
sees() {
	rm -f "$tmp/results"
	program "$tmp/event" > "$tmp/results" &
	wait_for 9 grep -qs ready "$tmp/results"
	{ "$1" && cluster ready; } > /dev/null
	flock -n "$there/app.conf" echo free || echo held
	: > "$tmp/event"
	wait $!
	sed 1d "$tmp/results"
	gov cat --strict "$there/saved"
}
reload() { cluster restart 2; }
stop() {
	local pid
	pid=$(cluster pid 2)
	kill "$pid" && wait_for 9 test ! -e "/proc/$pid/exe" && cluster start 2
}
crash() { cluster kill 2 && cluster start 2; }
mkfifo "$tmp/event"
is "$(sees reload | xargs)" 'held ok ok new' 'a reload keeps the lock, the open file and the save'
for event in stop crash; do
	is "$(sees $event | xargs)" 'free ENOTCONN ENOTCONN old' "a $event ends all three"
done
done_testing
