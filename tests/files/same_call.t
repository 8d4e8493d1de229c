#!/usr/bin/env bash
# F2, F6, F14, L8: races between hosts, each staged at the moment at which it can go wrong.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need python3 getfattr rsync tar
patient_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
there=$(host "$leader") here=$(host $me) third=$(host $((me % 3 + 1)))
settle() { fault $me replay_delay_ms 0 && sync_host "$here" && sync_host "$there"; }
observe() { python3 "$GOV_SRC/tests/files/same_call.py" "$1" "$there/$2" "$here/$2" "${@:3}"; }
rename() { python3 -c 'import os, sys; os.rename(*sys.argv[1:])' "$@"; }

mkdir "$there"/{plain,validated,quota,ttl,guarded,new,cur}
touch "$there/locks/guard"
gov attr "$there/validated" gov.check '*: json'
gov quota --bytes 1M "$there/quota" > /dev/null
gov ttl "$there/ttl" 1h > /dev/null
gov attr "$there/guarded" gov.guard /locks/guard
settle && sync_host "$third"

# ---- New files ----

for dir in plain validated quota; do
	is "$(observe records $dir)" 123456 "L8: $dir: hosts that create one file lose no record"
done
is "$(observe databases plain "$third/plain")" '[3, 3, 3]' 'SQLite starts on three hosts at once'
is "$(observe counters plain)" '1234 1234 1234' 'L8: an unlock commits a file that was new under it'
is "$(observe killed plain)" "{'killed.rdwr': ''}" \
    'F2: only O_RDWR without O_TRUNC creates the name at once'
for dir in validated quota ttl; do
	is "$(observe killed $dir)" '{}' "F2: $dir: a killed writer leaves no file"
done
is "$(python3 "$GOV_SRC/tests/files/same_call.py" guarded "$here/guarded" "$here/locks/guard")" \
    written 'L5: a new file below a guard can be opened before the lock is taken'

# The helper's event would correct the size a moment after the lock is granted, so it is stopped.
helper=$(pgrep -P "$(cluster pid $me)" -x govfs-replay)
for first in 'stat f' 'ls -l'; do
	dir=${first% *}
	mkdir "$there/$dir" && echo longer > "$there/$dir/f" && settle
	(cd "$here/$dir" && $first > /dev/null)
	kill -STOP "$helper"
	echo new > "$there/$dir/f"
	is "$(flock "$here/$dir/f" stat -c %s "$here/$dir/f")" 4 \
	    "O3: a lock's holder sees the new size of a file that $dir has looked up once"
	kill -CONT "$helper"
done

# ---- Renames ----

echo job > "$there/new/1"
settle && stat "$here/new/1" > /dev/null
fault $me replay_delay_ms 500
rename "$there/new/1" "$there/cur/1"
like "$(rename "$here/new/1" "$here/cur/1" 2>&1)" '*FileNotFoundError*' \
    'F6: of two workers, only one claims a job'

settle
fault $me replay_delay_ms 1500
omits '\+-' 0 'O2: a lagging host that has shown a renamed file does not hide it again' \
    observe renamed_into_place plain "$(state $me)"
settle

# after_move NAME [COMMAND...]: the other host has run COMMAND and moved a file to cur/NAME, and only
# the replay here lags
after_move() {
	echo job > "$there/new/$1"
	settle && stat "$here/new/$1" > /dev/null
	[ "$1" != cached ] || test -e "$here/cur/$1"
	fault $me replay_delay_ms 700
	"${@:2}"
	mv "$there/new/$1" "$there/cur/$1"
	wait_for 5 gov ls --state "$(state $me)" "cur/$1" > /dev/null
}
after_move removed
rm -f "$here/cur/removed"
settle
ok 'rm -f finds a file that another host has just moved' test ! -e "$there/cur/removed"
found=
for name in first second third; do
	after_move $name
	[ ! -e "$here/cur/$name" ] || found+=+
done
is "$found" +++ 'so does one thread for several files in turn'
for name in uncached cached; do
	after_move $name
	echo opened >> "$here/cur/$name"
	like "$(rename "$here/new/$name" "$here/cur/$name" 2>&1)" '*FileNotFoundError*' \
	    "F6: a job is not claimed again after its new, $name name was opened"
done
settle

# A new hard link is no move, even if the file's first name is deleted.
touch "$there/new/winner" "$here/new/loser"
settle && stat "$here/new/winner" > /dev/null
fault $me replay_delay_ms 700
link "$there/new/winner" "$there/cur/dotlock" && rm "$there/new/winner"
is_deleted() { ! gov ls --state "$(state $me)" "$1" &> /dev/null; }
wait_for 5 is_deleted new/winner
like "$(link "$here/new/loser" "$here/cur/dotlock" 2>&1)" '*File exists' \
    'the loser of a lock that is taken with link(2) gets EEXIST'
settle

# The switch of an unrelated link uses up the kernel's retry.  Then the destination disappears.
has_parked() { [ "$(metric $me govfs_parked)" -gt 0 ] || ! kill -0 "$1"; }
ln -s plain "$there/unrelated"
echo new > "$there/new/2" && echo old > "$there/cur/2"
settle && stat -L "$here"/{unrelated,new/2,cur/2} > /dev/null
fault $me replay_delay_ms 1500
ln -sfn quota "$there/unrelated"
rename "$here/new/2" "$here/cur/2" &
wait_for 5 has_parked $!
rm "$there/cur/2"
ok 'F6: a rename succeeds while another host deletes its destination' wait $!
settle

# So does the wait for a moved file, for example when rsync runs on three hosts.
replace() { echo replaced > "$there/new/next" && mv "$there/new/next" "$there/cur/$1"; }
echo last > "$here/new/own"
after_move contended mv "$there/unrelated" "$there/renamed"
rename "$here/new/own" "$here/cur/contended" &
wait_for 5 has_parked $!
replace contended
ok 'F6: a rename that has waited for its destination succeeds if that is replaced' wait $!
settle

# stat(2) has waited, but the thread's next call is a new one, with a retry of its own.
after_move checked
[ -e "$here/cur/checked" ] && fault $me replay_delay_ms 200 && replace checked
echo appended >> "$here/cur/checked"
settle
is "$(xargs < "$there/cur/checked")" 'replaced appended' 'F14: after such a wait, a change finds the new file'
ln -s cur "$there/current"
settle && stat -L "$here/current" > /dev/null
after_move passed
[ -e "$here/cur/passed" ] && fault $me replay_delay_ms 200 && ln -sfn new "$there/current"
echo saved > "$here/current/saved"
settle
ok 'F14: and follows a switched link' test -e "$there/new/saved"
for dir in cur current; do
	ln -sfn cur "$there/current"
	settle && stat -L "$here/current" > /dev/null
	after_move "by-$dir"
	[ -e "$here/$dir/by-$dir" ] && fault $me replay_delay_ms 200
	ln -sfn new "$there/current"
	echo saved >> "$here/current/by-$dir"
	settle
	ok "F14: also to the name that it has awaited in $dir" test -e "$there/new/by-$dir"
done

# Here, nothing tells the later call from the one that has waited.  It may fail.
ln -sfn cur "$there/current"
settle && stat -L "$here/current" > /dev/null
after_move shared
[ -e "$here/cur/shared" ] && stat "$here/cur/shared" > /dev/null
ln -sfn new "$there/current"
{ echo saved >> "$here/current/shared"; } 2> /dev/null
settle
omits saved 0 'F14: the old link is not used if another process has looked the name up' \
    cat "$there/cur/shared"

# The first append overlaps the switch, so it may fail or use either directory.
ln -sfn cur "$there/current"
settle && stat -L "$here/current" > /dev/null
after_move repeated
{ echo first >> "$here/current/repeated" || echo again >> "$here/current/repeated"; } 2> /dev/null &
wait_for 5 has_parked $!
ln -sfn new "$there/current"
wait $!
settle
omits again 0 'F14: a call that is repeated after ESTALE does not use the old link' \
    cat "$there/cur/repeated"

# The link was switched before the file was moved.  The kernel does not repeat mkdir's lookup, so
# the thread's next call inherits the wait.  That call may fail if the wait times out.
ln -sfn cur "$there/current" && ln -s new "$there/next" && echo job > "$there/new/taken"
settle && stat -L "$here"/{current,new/taken} > /dev/null
fault $me replay_delay_ms 700
observe save_after_mkdir . "$(state $me)" > /dev/null || bail_out 'save_after_mkdir has failed'
settle
ok 'F14: nor does a call after a failed mkdir of the moved name' test ! -e "$there/cur/misplaced"

switch_without_replay() { kill -STOP "$helper" && ln -sfn new "$there/current"; }
ln -sfn cur "$there/current"
settle && stat -L "$here/current" > /dev/null
after_move stuck switch_without_replay
([ -e "$here/cur/stuck" ] || echo saved > "$here/current/late") 2> /dev/null
kill -CONT "$helper"
settle
ok 'F14: nor does a call after a wait that has timed out' test ! -e "$there/cur/late"

# ---- The guide's switch of a link ----

run_on() { bash -ec "${2//\/gov\//$there/}"; }
mkdir -p "$there"/config/app/v{1,2} "$tmp/source"
echo new > "$tmp/source/f"
for copy in 'cp "$1/f" "$2/"' 'tar -C "$1" -c f | tar -C "$2" -x' 'rsync -a "$1/" "$2/"'; do
	ln -sfn v1 "$there/config/app/current"
	echo previous | tee "$there/config/app/v1/f" > "$there/config/app/v2/f"
	settle && stat -L "$here/config/app/current/f" > /dev/null
	fault $me replay_delay_ms 500
	follow recipes.md 'Switch a link or directory'
	sh -c "$copy" sh "$tmp/source" "$here/config/app/current"
	settle
	is "$(cat "$there"/config/app/v{1,2}/f | xargs)" 'previous new' \
	    "O11: after the guide's switch, a lagging host's ${copy%% *} reaches the new release"
done
done_testing
