#!/usr/bin/env bash
# F14: changes by path on a host that lags, and what must not wait for the leader.  random.t has
# the combinations of ordinary calls.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 getfattr
patient_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
there=$(host "$leader") here=$(host $me)

# Ends the lag, and has this host's kernel cache the paths.
settle() { # PATH...
	fault $me replay_delay_ms 0
	fault $me wal_sync_delay_ms 0
	end_lag $me && sync_host "$there"
	(cd "$here" && stat -L . "$@" > /dev/null)
}
contents() { settle && (cd "$there" && cat "$@" | xargs); }
switch() { ln -s "$1" "$there/next" && mv -T "$there/next" "$there/current"; }

mkdir "$there"/{a,b,ttl}
gov ttl "$there/ttl" 1h > /dev/null
switch a

# after_switch: current/f has become b/f, and this host's kernel still has a/f
after_switch() {
	switch a
	echo old | tee "$there/a/f" > "$there/b/f"
	settle current/f b/f
	lag $me
	switch b
}
save() { echo new > "$here/current/f"; }

after_switch
racing $me save
is "$(contents a/f b/f)" "old new" "F14: a save follows a link in the root directory"

fault $me replay_queue 1
after_switch
racing $me save
is "$(contents a/f b/f)" "old new" "F14: also after the replay queue has overflowed"
fault $me replay_queue 0

mkdir "$there/validated" && gov attr "$there/validated" gov.check '*: json' && settle
gov put "$here/validated/f" <<< '{' 2> /dev/null
after_switch
fault $me parking_hold 0
like "$(save 2>&1)" "*Input/output error*" "F14: with replay stuck, the save fails"
like "$(gov why "$here/current/f")" "*Input/output error*was lagging*" "gov why explains that"
is "$(contents a/f b/f)" "old old" "and changes nothing"
like "$(gov why "$here/current/f")" "*was lagging*" "also after the host has caught up"
like "$(gov why "$here/validated/f")" "*Invalid argument*" "another file of that name keeps its reason"

# Replay delivers a steady stream of changes, each later than a read would wait for it (O3).
switch a
settle current/f b/f
fault $me replay_delay_ms 3000
for i in {1..12}; do mkdir "$there/stream$i" && sleep 0.25; done
switch b
ok "F14: with replay slow but progressing, the save waits" save
is "$(contents a/f b/f)" "old new" "and follows the link"

after_switch
save &
wait_for 5 is_waiting_on $me
cluster restart $me
ok "O9: a save that waits for replay survives a reload" wait $!
is "$(contents a/f b/f)" "old new" "and follows the link"

for change in 'sed -i s/old/other/ f' 'rm f' 'mv f backup'; do
	echo old | tee "$there/ttl/f" > "$there/ttl/backup"
	settle ttl/f
	fault $me wal_sync_delay_ms 100
	(cd "$there/ttl" && $change)
	like "$(gov put --print-rev "$here/ttl/f" <<< new) $(contents ttl/f ttl/backup)" \
	    "[1-9]* new old" "F14: gov put of a TTL file after '$change'"
done

echo new > "$here/ttl/staged"
after_switch
racing $me mv -T "$here/ttl/staged" "$here/current/f"
is "$(contents a/f b/f)" "old new" "F14: a move out of a TTL directory follows the link"

mkdir "$there"/ttl/{a,b}{,/empty}
for change in 'mkdir new' 'rmdir empty'; do
	switch ttl/a
	settle current/empty
	lag $me
	switch ttl/b
	racing $me "${change% *}" "$here/current/${change#* }"
done
settle
is "$(cd "$there/ttl" && echo ?/*)" "a/empty b/new" "F14: so do mkdir and rmdir in a TTL directory"

(until [ -e "$tmp/enough" ]; do rm -f "$there/a/f"; done) &
for i in {1..25}; do gov put --print-rev "$here/a/f" <<< "$i"; done > "$tmp/revisions"
touch "$tmp/enough"
wait $!
is "$(grep -c '^[1-9]' "$tmp/revisions")" 25 "gov put reports a revision while others delete"

echo one | tee "$there/a/log" > "$there/a/deleted"
settle
exec {log}>> "$here/a/log" {deleted}>> "$here/a/deleted"
lag $me
mv "$there/a/log" "$there/a/log.1"
rm "$there/a/deleted"
ok "F14: descriptors still work after a rename or delete" racing $me python3 -c "
import os
for fd in $log, $deleted:
    os.fchmod(fd, 0o640), os.write(fd, b'two\n'), os.fsync(fd)"
exec {log}>&- {deleted}>&-
is "$(contents a/log.1)" "one two" "a logger's line goes to the renamed file"
ok "and neither old name returns" test ! -e "$there/a/log" -a ! -e "$there/a/deleted"

# This host hears nothing, so a call that asked the leader could not succeed.
opens_alone() { # PATH
	local status=0
	settle "$1"
	fault $me net_drop_in -1
	cat "$here/$1" > /dev/null && : >> "$here/$1" || status=1
	[[ $1 != ttl/* ]] || touch "$here/$1" || status=1
	fault $me net_drop_in 0
	return $status
}
ok "T6: opening and touching a TTL file need no round trip" opens_alone ttl/f

# The create waits for a leader.  If it kept the directory locked, the listing would outlast it.
lacks_leader() { ! grep -q '^ok' "$here/.gov/health"; }
is_in_open() { [ -e "$tmp/opening" ] && grep -q '^State:.[SD]' "/proc/$1/status"; }
# create_without_leader PATH FLAGS: in the background
create_without_leader() {
	cluster ready 60
	rm -f "$tmp/opening"
	fault $me net_drop_in -1
	wait_for 10 lacks_leader
	python3 -c "from os import *
close(open('$tmp/opening', O_CREAT)); close(open('$here/$1', O_CREAT | $2))" 2> "$tmp/error" &
	wait_for 10 is_in_open $!
}
for flags in 'O_RDWR | O_TRUNC' O_RDWR; do
	create_without_leader b/created "$flags"
	is "$(ls "$here/b")" f "O6: a directory is readable while a create with $flags waits in it"
	fault $me net_drop_in 0
	ok "and that create succeeds when the leader returns" wait $!
	rm "$here/b/created"
done

# That wait has used the kernel's only retry, so the create cannot follow a switch meanwhile.
switch a
settle current
fault $me replay_hold 1
create_without_leader current/switched O_WRONLY
switch b
fault $me net_drop_in 0
nok "F14: a create fails if its path is switched while it waits for a leader" wait $!
like "$(gov why "$here/current/switched")" "*another host had changed a link*" "gov why explains that"
settle
ok "and the previous directory gets no file" test ! -e "$there/a/switched"

cluster kill $me
printf '%s\n' -o local_paths > "$DIR/options"
cluster start $me && cluster ready 60
ok "with -o local_paths, neither does opening a permanent file" opens_alone b/f
cluster ready 60
settle b/f
fault $me wal_sync_delay_ms 100
mv "$there/b/f" "$there/b/backup"
gov put "$here/b/f" <<< newer
is "$(contents b/f b/backup)" "newer new" "F14: gov put keeps the guarantee there"
done_testing
