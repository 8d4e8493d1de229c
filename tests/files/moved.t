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
is "$(stat -c '%i %s %a %h' "$d/new/f")" "$(stat -c '%i %s %a %h' "$far/new/f")" \
    'the new name has the committed attributes'
is "$(call create_names)" 'EEXIST EEXIST EEXIST EEXIST' 'F14: and cannot be created again'
is_pending && settle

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
	[ $name = unlink ] && break
	wait_for 5 is_parked_or_done
	fault $me replay_hold 0
done
wait_for 5 test -e "$tmp/waiter.done" && is_pending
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
is_pending

# ---- Descriptors, watches and mounts get the file itself ----

prepare
move
: > "$tmp/bound"
mount --no-canonicalize --bind "$d/new/f" "$tmp/bound"
inotifywait -m -e close_write "$d/new/f" > "$tmp/events" 2> "$tmp/errors" &
watcher=$!
wait_for 5 grep -q established "$tmp/errors"
is_pending && settle
echo changed > "$far/new/f"
ok 'W1: a watch on the new name reports a later write' wait_for 5 grep -q CLOSE_WRITE "$tmp/events"
echo more >> "$tmp/bound"
umount "$tmp/bound"
kill $watcher
settle
is "$(xargs < "$far/new/f")" 'changed more' 'a bind mount of the new name can be written'

prepare
move
start call chmod_by_path_descriptor "$tmp/go"
wait_for 5 test -e "$tmp/go.opened" && is_pending && settle
touch "$tmp/go"
is "$(finish; stat -c %a "$far/new/f")" 600 'an O_PATH descriptor can change the file, as lchmod does'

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
is "$(cat "$d/new/f")" '' 'S1: and none that the file had lost before the move'
is_pending

prepare
move
exec {kept}< <(call hold_path_descriptor "$tmp/reloaded")
read -r _ <&$kept
cluster restart $me
ok 'O9: after a reload, the new name is still found' test -e "$d/new/f"
settle
touch "$tmp/reloaded"
is "$(cat <&$kept)" job 'O9: and a descriptor of the new name can still be read'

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
cat "$d/new/f" > /dev/null
like "$(as_nobody cat "$d/old/f" 2>&1)" '*Permission denied' \
    'S1: the old name does not get the permissions of the new one'
is_pending

prepare
chmod 600 "$far/old/f" && settle && stat "$d/old/f" > /dev/null
move chmod 644 "$far/old/f"
start_waiting as_nobody cat "$d/new/f"
is "$(finish)" job 'a reader whom the new mode admits is not refused'

# ---- Lock files ----

flock "$there/locks/job" true && echo 42 > "$there/locks/pid"
settle && flock "$here/locks/job" cat "$here/locks/pid" > /dev/null
hold_replay
rm "$there/locks/job" && is_pending
start_waiting flock "$here/locks/job" flock -n -E 75 "$there/locks/job" true
is "$(finish)" 'exit code 75' 'L1: flock(1) does not lock a file that another host has deleted'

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
