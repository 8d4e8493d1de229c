#!/usr/bin/env bash
# The limits that common tools meet (docs/limits.md), and their remedies.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock getfattr inotifywait python3 setfattr zsh
patient_up 2
A=$(host 1)/config B=$(host 2)/config
has() { sync_host "$(host 2)" && [ "$(cat "$B/$1" 2> /dev/null)" = "$2" ]; } # FILE CONTENT

if command -v node > /dev/null; then
	mkdir "$A/app" && wait_for 5 setfattr -n gov.check -v json "$A/app"
	echo '[1]' | gov put "$A/app/f" > /dev/null
	echo '[' > "$tmp/new"
	in_node() { node -e "[, from, to] = process.argv; $1" "$tmp/new" "$A/app/f" 2> /dev/null; }
	nok "Node's rejected copyFile fails" in_node 'fs.copyFileSync(from, to)'
	sync_host "$(host 2)"
	ok 'and deletes the good file' test ! -e "$B/app/f"
	gov restore "$A/app/f" &> /dev/null
	ok 'gov restore brings it back' has app/f '[1]'
	nok 'a rejected writeFile fails' in_node 'fs.writeFileSync(to, fs.readFileSync(from))'
	ok 'and keeps the file' has app/f '[1]'
else
	skip 'needs the program node'
fi

# versions COMMAND: prints each content of the file $0 that zsh commits.
versions() {
	local first revision
	echo old > "$A/f" && wait_for 5 has f old
	first=$(rev 2)
	zsh -fc "$1" "$A/f" > /dev/null && wait_for 5 has f new
	for revision in $(seq "$first" "$(rev 2)"); do
		echo "[$(< "$(host 2)/.gov/rev/$revision/config/f")]"
	done | uniq | xargs
}
for rest in '> /dev/null' '| cat'; do
	is "$(versions 'echo new > $0 '"$rest")" '[old] [] [new]' "zsh publishes an empty file: $rest"
	is "$(versions 'echo new | tee $0 '"$rest")" '[old] [new]' 'tee does not'
done

# appends FLAGS: both hosts open a file, append a line with RWF_APPEND, and close it.
appends() {
	echo old > "$A/f" && wait_for 5 has f old
	python3 - "$1" "$A/f" "$B/f" <<-'PY'
	import os, sys
	files = [os.open(path, os.O_WRONLY | getattr(os, sys.argv[1])) for path in sys.argv[2:]]
	for file, line in zip(files, (b'a\n', b'b\n')):
	    os.pwritev(file, [line], 0, os.RWF_APPEND)
	for file in files:
	    os.close(file)
	PY
	gov cat --strict "$A/f" | sort | xargs
}
is "$(appends O_CLOEXEC)" 'b old' "RWF_APPEND overwrites another host's append"
is "$(appends O_APPEND)" 'a b old' 'O_APPEND keeps both'

inotifywait -m -e open,modify,close_write --format %e "$B/f" > "$tmp/events" 2> "$tmp/ready" &
watcher=$!
wait_for 5 grep -q established "$tmp/ready"
echo newer > "$A/f"
wait_for 5 grep -q CLOSE_WRITE "$tmp/events"
kill $watcher
like "$(xargs < "$tmp/events")" 'MODIFY OPEN *CLOSE_WRITE*' \
    'W1: another host gets MODIFY before OPEN'

waiters() { sed -n 's/^waits.* pid=\([0-9]*\).*/\1/p' "$(host 1)/.gov/locks/config/f" | xargs; }
queue_is() { [ "$(waiters)" = "$*" ]; }
wait_for_lock() {
	exec python3 - "$B/f" 9<&- <<-'PY'
	import fcntl, signal, sys
	signal.signal(signal.SIGUSR1, lambda *_: None)
	signal.siginterrupt(signal.SIGUSR1, False)
	fcntl.flock(open(sys.argv[1]), fcntl.LOCK_EX)
	PY
}
exec 9< "$A/f" && flock 9
wait_for_lock &
first=$!
wait_for 5 queue_is $first
wait_for_lock &
second=$!
wait_for 5 queue_is $first $second
kill -USR1 $first
ok 'L2: a signal sends a waiter to the end of the queue, even with SA_RESTART' \
    wait_for 5 queue_is $second $first
exec 9<&-
ok 'where it still gets the lock' wait $first
done_testing
