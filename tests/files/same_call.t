#!/usr/bin/env bash
# F2, F6, F14, L8: races between hosts, each staged at the moment at which it can go wrong.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr rsync tar
patient_up 3
choose_hosts
third=$(host $((me % 3 + 1)))
observe() { python3 "$GOV_SRC/tests/files/same_call.py" "$1" "$there/$2" "$here/$2" "${@:3}"; }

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

# hold_move NAME [COMMAND...]: the other host has run COMMAND and moved a file to cur/NAME, and only
# the replay here lags
hold_move() {
	echo job > "$there/new/$1"
	settle && stat "$here/new/$1" > /dev/null
	[ "$1" != cached ] || test -e "$here/cur/$1"
	hold_replay
	"${@:2}"
	mv "$there/new/$1" "$there/cur/$1"
	is_pending
}

hold_move 1
like "$(rename "$here/new/1" "$here/cur/1" 2>&1)" '*FileNotFoundError*' \
    'F6: of two workers, only one claims a job'
is_pending

# The replay is stuck, so each stat(2) goes on after its wait.
look() { [ -e "$here/cur/$1" ] && seen+=+; }
seen=
hold_move final
fault $me parking_hold 0
look final && is_pending && settle && look final
is "$seen" ++ 'O2: a lagging host that has shown a renamed file does not hide it again'

hold_move removed
start_waiting rm -f "$here/cur/removed"
is "$(finish; ls "$there/cur")" $'1\nfinal' 'rm -f finds a file that another host has just moved'
look_at_each() {
	for name; do
		wait_for 5 test -e "$tmp/moved.$name" && [ -e "$here/cur/$name" ] && echo "$name"
		touch "$tmp/seen.$name"
	done
}
start look_at_each first second third
for name in first second third; do
	hold_move $name
	touch "$tmp/moved.$name"
	wait_for 5 is_parked
	fault $me replay_hold 0
	wait_for 5 test -e "$tmp/seen.$name"
done
is "$(finish | xargs)" 'first second third' 'so does one thread for several files in turn'

# A new hard link is no move, even if the file's first name is deleted.
touch "$there/new/winner" "$here/new/loser"
settle && stat "$here/new/winner" > /dev/null
hold_replay
link "$there/new/winner" "$there/cur/dotlock" && rm "$there/new/winner" && is_pending
like "$(link "$here/new/loser" "$here/cur/dotlock" 2>&1)" '*File exists' \
    'the loser of a lock that is taken with link(2) gets EEXIST'
settle

# The switch of an unrelated link uses up the kernel's retry.  Then the destination disappears.
ln -s plain "$there/unrelated"
echo new > "$there/new/2" && echo old > "$there/cur/2"
settle && stat -L "$here"/{unrelated,new/2,cur/2} > /dev/null
hold_replay
ln -sfn quota "$there/unrelated"
start_waiting rename "$here/new/2" "$here/cur/2"
rm "$there/cur/2"
is "$(finish; cat "$there/cur/2")" new 'F6: a rename succeeds while another host deletes its destination'

# So does a moved destination, for example when rsync runs on three hosts.
replace() { echo replaced > "$there/new/next" && mv "$there/new/next" "$there/cur/$1"; }
echo last > "$here/new/own"
hold_move contended mv "$there/unrelated" "$there/renamed"
start_waiting rename "$here/new/own" "$here/cur/contended"
replace contended
is "$(finish; cat "$there/cur/contended")" last \
    'F6: a rename that has waited for its destination succeeds if that is replaced'

# look_then_append PATH PATH SCRIPT: one thread looks up the first path, runs the script on the
# other host, and appends to the second path.
look_then_append() { observe look_then_append . "$@"; }
hold_move checked
start_waiting look_then_append cur/checked cur/checked 'echo replaced > next && mv next cur/checked'
is "$(finish; xargs < "$there/cur/checked")" $'done\nreplaced appended' \
    'F14: after a look at a moved file, a change finds the file that has replaced it'

switch() { ln -sfn "$1" "$there/current"; }
reset_link() { switch cur && settle && stat -L "$here/current" > /dev/null; }
for dir in cur current; do
	reset_link
	hold_move "by-$dir"
	start_waiting look_then_append "$dir/by-$dir" "current/by-$dir" 'ln -sfn new current'
	is "$(finish; cat "$there"/{cur,new}/"by-$dir")" $'done\njob\nappended' \
	    "F14: and follows a link that was switched after the look in $dir"
done

reset_link
hold_move shared
start_waiting look_then_append cur/shared current/shared \
    "readlink '$here/cur/shared'; ln -sfn new current"
is "$(finish; cat "$there"/{cur,new}/shared)" $'done\njob\nappended' \
    'F14: the old link is not used if another process has looked the name up'

# The first append overlaps the switch, so it may use either directory.
append_twice() { echo first >> "$here/current/repeated" && echo again >> "$here/current/repeated"; }
reset_link
hold_move repeated
start_waiting append_twice
switch new
is "$(finish; grep -l again "$there"/{cur,new}/repeated)" "$there/new/repeated" \
    'F14: the call after one that has waited does not use the old link'

reset_link
hold_move taken switch new
start_waiting observe save_after_mkdir .
is "$(finish; cd "$there" && find cur new -name placed)" $'File exists\nnew/placed' \
    'F14: nor does a call after a failed mkdir of the moved name'

reset_link
hold_move stuck switch new
fault $me parking_hold 0
like "$({ [ -e "$here/cur/stuck" ] && echo saved > "$here/current/late"; } 2>&1)" '*Input/output error' \
    'F14: a change through a switched link fails while the replay is stuck'
is_pending && settle
is "$(find "$there"/{cur,new} -name late)" '' 'F14: and writes nothing'

# ---- The guide's switch of a link ----

run_on() { bash -ec "${2//\/gov\//$there/}"; }
switch_then_copy() {
	follow recipes.md 'Switch a link or directory'
	[ "$(< "$tmp/replay")" = released ] || echo 'the switch has not waited for the lagging host'
	sh -c "$copy" sh "$tmp/source" "$here/config/app/current"
}
is_switched() { [ "$(readlink "$there/config/app/current")" = v2 ]; }
release_after_switch() {
	wait_for 5 is_switched && is_pending
	echo released > "$tmp/replay"
	fault $me replay_hold 0
}
mkdir -p "$there"/config/app/v{1,2} "$tmp/source"
echo new > "$tmp/source/f"
for copy in 'cp "$1/f" "$2/"' 'tar -C "$1" -c f | tar -C "$2" -x' 'rsync -a "$1/" "$2/"'; do
	ln -sfn v1 "$there/config/app/current"
	echo previous | tee "$there/config/app/v1/f" > "$there/config/app/v2/f"
	settle && stat -L "$here/config/app/current/f" > /dev/null
	hold_replay
	echo held > "$tmp/replay"
	release_after_switch &
	switch_then_copy > "$tmp/out"
	wait $!
	settle
	is "$(cat "$tmp/out" "$there"/config/app/v{1,2}/f | xargs)" 'previous new' \
	    "O11: after the guide's switch, a lagging host's ${copy%% *} reaches the new release"
done
done_testing
