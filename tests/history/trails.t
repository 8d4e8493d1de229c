#!/usr/bin/env bash
# What others are told of the tree's history: examples/audit-syslog and audit-git.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need git python3
patient_up 3

H=$(host 1) W=$(host 2)
# shellcheck disable=SC2317
logged() { grep -qE -- "$1" "$tmp/log"; }

# ---- audit-syslog ----

# A logger that writes down what it gets.
logger_up() {
	rm -f "$tmp/socket"
	python3 - "$tmp/socket" "$tmp/log" {tap_out}>&- {tap_err}>&- <<-'PY' &
		import socket, sys
		s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
		s.bind(sys.argv[1])
		with open(sys.argv[2], 'ab', 0) as log:
		    while True:
		        log.write(s.recv(1 << 16) + b'\n')
		PY
	logger=$!
	disown
	wait_for 5 test -S "$tmp/socket"
}
audit_up() {
	SYSLOG=$tmp/socket "$GOV_SRC/examples/audit-syslog" "$tmp/revision" "$H" \
	    2> "$tmp/audit.err" {tap_out}>&- {tap_err}>&- &
	audit=$!
	disown
}
logger_up
echo now > "$tmp/revision"
audit_up
wait_for 10 grep -q '^[0-9]' "$tmp/revision"
mkdir "$W/config/app"
GOV_MESSAGE='INC-7: lower limit' bash -c 'echo 10 > "$1"' - "$W/config/app/limits"
ok 'audit-syslog: who did what, and why' wait_for 10 logged \
    '^<85>.* govfs-audit: rev=[0-9]+ time=.*Z user=root host=h2 program=bash op=create path=config/app/limits new=[0-9]+ message="INC-7: lower limit"$'
kill -9 "$audit"
echo 20 > "$W/config/app/limits"
mv "$W/config/app/limits" "$W/config/app/$(printf 'a b\n\377')"
audit_up
# shellcheck disable=SC1003
ok 'audit-syslog: killed and started again it goes on where it was' wait_for 10 logged \
    'op=rename path="config/app/a b\\n\\\\xff" from=config/app/limits'
is "$(sed -n 's/.*rev=\([0-9]*\) .*/\1/p' "$tmp/log" | uniq)" \
    "$(sed -n 's/.*rev=\([0-9]*\) .*/\1/p' "$tmp/log" | sort -nu)" \
    'audit-syslog: in order'
kill "$logger"
wait_for 5 test ! -e "/proc/$logger" # until then, its socket still accepts a line
rm "$tmp/socket"
echo 30 > "$W/config/app/later"
wait_for 5 grep -q 'trying again' "$tmp/audit.err"
logger_up
ok 'audit-syslog: what it can not say yet it says when there is a logger' \
    wait_for 10 logged 'path=config/app/later'
kill "$audit"
echo 1 > "$tmp/revision"
audit_up
ok 'audit-syslog: a hole in the trail is in the trail' \
    wait_for 10 logged '^<83>.*changes are missing here: .* revision 1 '
kill "$audit" "$logger"

# ---- audit-git ----

changes() { # what people do, and git minds
	cd "$W/config" || return
	mkdir -p app/empty
	echo '#!/bin/sh' > app/run
	chmod 755 app/run
	printf 'a\nb\n' > app/limits
	GOV_MESSAGE='INC-8: more' bash -c 'echo c >> app/limits'
	printf x > "$(printf 'app/a "b"\\\n\377')"
	ln app/limits app/hard
	echo d >> app/hard
	ln -s ../nowhere app/link
	mv app app2
	rm app2/limits
	mkdir app2/limits
	echo file > app2/limits/sub
	touch app2/run
	chmod 600 app2/hard
	rm -r app2/limits
	: > app2/limits
	mv -T app2 "with blank"
	# More in one revision than its record tells.
	mkdir many "$tmp/many"
	seq 300 | split -l 1 - "$tmp/many/"
	gov apply "$tmp/many" many > /dev/null
}
# shellcheck disable=SC2317
audit_git() { "$GOV_SRC/examples/audit-git" "$@"; }
# Is each commit what .gov/rev has?  Directories without files are no matter.
# shellcheck disable=SC2317
each_is_exact() {
	local commit revision
	git -C "$1" log --format='%H %(trailers:key=Revision,valueonly,separator=)' main |
	    while read -r commit revision; do
		rm -rf "$tmp/was" "$tmp/is"
		mkdir -p "$tmp/was/config" "$tmp/is/config"
		git -C "$1" archive "$commit" | tar -C "$tmp/is" -xf -
		cp -a "$H/.gov/rev/$revision/config" "$tmp/was/"
		find "$tmp/was" "$tmp/is" -depth -type d -empty -delete
		diff -r --no-dereference "$tmp/was" "$tmp/is" || exit 1
		[ -z "$(find "$tmp/was" -type f -perm -100 -printf '%P\n' | sort)" ] ||
		    [ "$(cd "$tmp/was" && find . -type f -perm -100)" = \
		    "$(cd "$tmp/is" && find . -type f -perm -100)" ] || exit 1
	done
}
ids() { git -C "$1" log --format=%H main; }

ok 'audit-git: a repository is made' audit_git "$tmp/git" "$H/config"
(changes)
sync_host "$H"
ok 'audit-git: what is new is added' audit_git "$tmp/git" "$H/config"
first=$(ids "$tmp/git")
ok 'audit-git: git finds it sound' git -C "$tmp/git" fsck --strict --no-dangling
ok 'audit-git: 300 files in one revision are one commit' \
    grep -q ' 300 files changed' <(git -C "$tmp/git" log -1 --shortstat main)
ok 'audit-git: each commit is the tree of its revision' each_is_exact "$tmp/git"
is "$(git -C "$tmp/git" log -1 --format='%an %ae %s' --grep INC-8 main)" \
    'root root@h2 INC-8: more' 'audit-git: by who made it, and why'
like "$(git -C "$tmp/git" log -p -1 --grep INC-8 main)" '*
+c' 'audit-git: git log -p shows what it was'
ok 'audit-git: once more' audit_git "$tmp/git" "$H/config"
is "$(ids "$tmp/git")" "$first" 'audit-git: nothing new is nothing'
echo last > "$W/config/last"
sync_host "$H"
ok 'audit-git: and then' audit_git "$tmp/git" "$H/config"
is "$(ids "$tmp/git" | tail -n +2)" "$first" 'audit-git: one commit more'
ok 'audit-git: another repository, from another host' audit_git "$tmp/git2" "$(host 3)/config"
is "$(ids "$tmp/git2")" "$(ids "$tmp/git")" 'audit-git: has the same commits'
cluster kill 1
nok 'audit-git: without a daemon it fails' audit_git "$tmp/git" "$H/config" 2> /dev/null
done_testing
