#!/usr/bin/env bash
# F6, F14, O3: the new name of a file that another host has moved, while the replay is held.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr setfacl inotifywait tar unshare
export LC_ALL=C
patient_up 3
choose_hosts
call() { python3 "$GOV_SRC/tests/files/moved.py" "$1" "$d" "${@:2}"; }
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }

# prepare: $d on the lagging host is $far on the other one, and has the files old/f and other
n=0
prepare() {
	far=$there/config/$((++n)) d=$here/config/$n
	mkdir -p "$far"/{old,new} && echo job > "$far/old/f" && echo other > "$far/other"
	"$@"
	settle && stat "$d"/{old/f,new,other} > /dev/null
}
# move COMMAND...: the other host runs the command, and moves old/f to new/f
move() {
	hold_replay
	"$@"
	mv "$far/old/f" "$far/new/f" && is_pending
}
# The replay stays held, and waits for it time out.
stick() { fault $me parking_hold 0; }

# ---- Lookups neither wait nor fail ----

prepare
move sh -c 'echo longer >> "$1" && chmod 640 "$1"' sh "$far/old/f"
is "$(call create_names)" 'EEXIST EEXIST EEXIST EEXIST' 'F14: the new name cannot be created again'
stick
is "$(getfattr --only-values -n gov.rev "$d/new/f" 2> /dev/null)" \
    "$(getfattr --only-values -n gov.rev "$far/new/f" 2> /dev/null)" 'it has the committed revision'
is "$(stat -c '%i %s %a %h' "$d/new/f")" "$(stat -c '%i %s %a %h' "$far/new/f")" \
    'and the committed attributes'
is_pending && settle

prepare
test ! -e "$d/data"
move sh -c 'echo earlier > "$1"' sh "$far/data"
start_waiting sh -c 'test -e "$1/new/f" && cat "$1/data"' sh "$d"
is "$(finish)" earlier 'O3: a process that has seen the new name sees the commits before the move'

prepare ln -s old "$there/config/$((n + 1))/link"
stat -L "$d/link" > /dev/null
hold_replay
rm "$far/link" && is_pending
is "$(call bind_socket)" EPERM 'binding a socket fails as always, although a link is outdated'
start_waiting call look_after_failed_changes "$tmp/moved"
fault $me replay_hold 0
for name in rename unlink; do
	wait_for 5 test -e "$tmp/moved.$name.failed"
	echo job > "$far/old/$name" && settle && stat "$d/old/$name" > /dev/null
	hold_replay
	mv "$far/old/$name" "$far/new/$name" && is_pending
	touch "$tmp/moved.$name"
	wait_for 5 is_parked && is_pending
	fault $me replay_hold 0
done
is "$(finish)" 'ENOENT found ENOENT found' 'a thread whose last change has failed finds a moved file'

# Only the last of several new links is known to be a link.
prepare
hold_replay
ln "$far/old/f" "$far/new/f" && ln "$far/old/f" "$far/new/g" && rm "$far/old/f" && is_pending
is "$(call create_names)" 'EEXIST EEXIST EEXIST EEXIST' 'F14: nor can one of several new hard links'

# ---- Changes act as on a local disk ----

mkdir "$tmp/source" && ln -s x "$tmp/source/f" && tar -C "$tmp/source" -cf "$tmp/link.tar" f
describe() { find . -mindepth 1 -printf '%p %y %m %n %l\n' | sort && grep -r . | sort; }
in_dir() { cd "$1" && sh -c "$2"; }
for change in 'ln -sf ../other new/f' 'ln -f other new/f' "tar -C new -xf $tmp/link.tar" \
    'chmod 600 new/f' 'ln new/f linked' 'mv new/f claimed' 'echo more >> new/f' \
    'python3 -c "import os; os.truncate(\"new/f\", 2)"'; do
	prepare
	cp -a "$far" "$tmp/local$n"
	move
	start in_dir "$d" "$change"
	wait_for 5 is_parked_or_done && is_pending
	is "$(finish; cd "$far" && describe)" \
	    "$(cd "$tmp/local$n" && mv old/f new/f && sh -c "$change" && describe)" "F14: $change"
done

# ---- A job is claimed once ----

prepare
move
stick
like "$(call claim_after_opens)" '@(EIO|ENOENT) @(EIO|ENOENT) @(EIO|ENOENT)' \
    'F6: a stuck host cannot claim a claimed job, also after it has opened the new name'
is "$(call append_by_openat2)" EIO 'F14: openat2(2) for writing gives EIO there, like open(2)'
is_pending

# ---- Descriptors, watches and mounts get the file itself ----

watch() {
	inotifywait -m -e close_write -e move_self "$d/new/f" > "$tmp/events" 2> "$tmp/errors" &
	watcher=$!
}
reports_write() {
	wait_for 5 grep -q established "$tmp/errors"
	"$@"
	settle
	echo changed > "$far/new/f"
	wait_for 5 grep -q CLOSE_WRITE "$tmp/events"
	kill "$watcher"
}
bind() { mount --no-canonicalize --bind "$@"; }
: > "$tmp/bound"

prepare
move
stick
bind "$d/new/f" "$tmp/bound"
: > "$tmp/errors" && watch
ok 'W1: a watch that a stuck host sets on the new name reports a later write' reports_write is_pending
echo more >> "$tmp/bound"
umount "$tmp/bound"
settle
is "$(xargs < "$far/new/f")" 'changed more' 'and its bind mount can be written'

prepare
move
: > "$tmp/errors" && watch
wait_for 5 is_parked && is_pending && settle
reports_write true
is "$(cut -d' ' -f2 "$tmp/events")" CLOSE_WRITE,CLOSE 'W1: a new watch does not report the earlier move'

# The second round finds the name in the kernel's cache.
for look in : readlink; do
	prepare
	move
	$look "$d/new/f"
	start_waiting bind "$tmp/bound" "$d/new/f"
	is "$(finish; stat -c %s "$d/new/f")" 0 "a mount onto the new name stays, after '$look'"
	umount "$d/new/f"
done

prepare
move
stick
start_waiting bind "$d/new/f" "$tmp/bound"
readlink "$d/new/f"
wait_for 5 test -e "$tmp/waiter.done" && is_pending
is "$(finish; cat "$tmp/bound")" job "a stuck host's mount succeeds while others look the name up"
umount "$tmp/bound"

prepare
move sh -c 'echo more >> "$1"' sh "$far/old/f"
start_waiting call chmod_by_path_descriptor
is "$(finish; stat -c %a "$far/new/f")" "$d/new/f600" \
    'an O_PATH descriptor has the new name, and can change the file as lchmod does'

prepare ln -s old "$there/config/$((n + 1))/link"
stat -L "$d/link" > /dev/null
move
start_waiting call append_after_openat2 "$tmp/switched"
fault $me replay_hold 0
wait_for 5 test -e "$tmp/switched.opened"
hold_replay
ln -sfn new "$far/link" && is_pending
touch "$tmp/switched"
wait_for 5 is_parked_or_done
is "$(finish)" 'True ok' 'F14: openat2(2) with O_PATH gets the file, and the next change succeeds'

# A reader must not find the temporary file as it was before its content.
prepare
: > "$far/old/f" && settle && cat "$d/old/f"
move sh -c 'echo complete > "$1"' sh "$far/old/f"
stick
is "$(cat "$d/new/f")" complete 'F1: a stuck host reads the content that was renamed into place'
is_pending

prepare
echo secret > "$far/old/f" && settle && cat "$d/old/f" > /dev/null
move truncate -s 0 "$far/old/f"
stick
is "$(call read_both_names)" "'' 'secret' ''" \
    'S1: each name has its own content, also through /proc/self/fd'
is_pending

prepare
move
start_waiting stat -c %s "$d/new/f"
cluster restart $me
is "$(finish)" 4 'O9: a call that waits on a placeholder is answered after a reload'

# ---- The new name has the committed permissions ----

for change in 'chmod 600' 'setfacl -m u:65534:-'; do
	prepare
	chmod 666 "$far/old/f" && chmod 700 "$far/old" && settle && stat "$d/old/f" > /dev/null
	# shellcheck disable=SC2086
	move $change "$far/old/f"
	stick
	like "$(as_nobody python3 - try_access "$d" new/f < "$GOV_SRC/tests/files/moved.py")" \
	    'EACCES @(EACCES|EIO) EACCES False' \
	    "S1: after $change and a move, others cannot open the new name"
	is_pending
done

prepare
chmod 600 "$far/old/f" && chmod 700 "$far/new" && settle && stat "$d/old/f" > /dev/null
move
chmod 644 "$far/new/f" && is_pending
stick
exec {kept}< "$d/new/f"
like "$(as_nobody cat "$d/old/f" 2>&1)" '*Permission denied' \
    'S1: the old name does not get the permissions of the new one'
exec {kept}<&-
is_pending

for change in 'chmod 644' 'setfacl -m u:65534:r'; do
	prepare
	chmod 600 "$far/old/f" && settle && stat "$d/old/f" > /dev/null
	# shellcheck disable=SC2086
	move $change "$far/old/f"
	start_waiting as_nobody cat "$d/new/f"
	is "$(finish)" job "a reader whom $change has admitted is not refused"
done

# ---- Lock files ----

flock "$there/locks/job" true && echo 42 > "$there/locks/pid"
settle && flock "$here/locks/job" cat "$here/locks/pid" > /dev/null
hold_replay
rm "$there/locks/job" && is_pending
start_waiting flock "$here/locks/job" flock -n -E 75 "$there/locks/job" true
is "$(finish)" 'exit code 75' 'L1: flock(1) does not lock a file that another host has deleted'

is "$(call churn "$DIR"/{1,2,3,1,2,3}/gov/locks/churn)" '0 0 0 0 0 0' \
    'hosts can create and delete one lock file at the same time'

# A barrier would wait for the held log write.
fault $me wal_sync_hold 1
echo 1 > "$there/config/unseen"
is "$(cat "$here/locks/pid")" 42 'O6: a file with content below locks/ is read locally'
nok 'although this host lags' gov ls --state "$(state $me)" config/unseen 2> /dev/null
fault $me wal_sync_hold 0
settle

for i in 1 2 3; do [ $i = $me ] || cluster kill $i; done
ok 'O6: an empty lock file is read without a quorum' cat "$here/locks/job"
done_testing
