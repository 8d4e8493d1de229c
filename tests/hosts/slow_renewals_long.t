#!/usr/bin/env bash
# A voter's renewals do not wait for the entries and commands that fill a slow link.  In each case,
# the queue takes longer than the 3.5 s that `gov lock` tolerates with the default timeouts.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
wan_up a a a
CLUSTER_CONF='write_timeout_ms = 60000' cluster_up 3
make_leader 1
mkdir "$tmp/files"
for n in 1 2 3 4; do head -c 1000000 /dev/urandom > "$tmp/files/$n"; done

has_files() { diff -r "$tmp/files" "$(host "$1")/config/$2" &> /dev/null; } # I DIRECTORY
copy_files() { cp -r "$tmp/files" "$(host "$1")/config/$2"; }
apply_files() { gov apply "$tmp/files" "$(host "$1")/config/$2" > /dev/null; }

# keeps_locks REGIONS MBIT_S WRITER I DIRECTORY
keeps_locks() {
	local i
	wan 0
	for i in 1 2 3; do locks_are_held $i 2> /dev/null || hold_lock $i; done
	wan_regions=$1 wan 10 "$2"
	ok "$5: the files are committed" "$3" "$4" "$5"
	for i in 1 2 3; do
		ok "$5: they reach host $i" wait_for 6 has_files $i "$5"
	done
	ok "$5: no host loses its lock" locks_are_held 1 2 3
}
for i in 1 2 3; do hold_lock $i; done

# L7: replies do not overtake a forced release.  The entries before it would take 32 s.  With many
# more, the host could fetch a checkpoint instead, and replies have never waited for that.
has_lost_lock() { ! locks_are_held "$1"; }
breaks_lock() { # NAME [HOST TO RELOAD...]
	local i n
	locks_are_held 3 2> /dev/null || hold_lock 3
	wan_regions='a a b' wan 10 2
	for n in 1 2; do copy_files 1 "$1$n"; done
	gov lock --break "$(host 1)/locks/host3"
	for i in "${@:2}"; do cluster restart "$i"; done
	ok "L7: $1: a broken lock ends its command on a lagging host" wait_for 6 has_lost_lock 3
	nok 'before that host has caught up' has_files 3 "${1}2"
	wan 0
	wait_for 6 has_files 3 "${1}2"
	cluster ready 60
	make_leader 1
}
breaks_lock backlog
breaks_lock reloaded 2 1

# The leader's replies would wait.
keeps_locks 'a a b' 2 copy_files 1 lagging-follower
# The leader's questions to its quorum would wait.
keeps_locks 'a b b' 6 apply_files 1 slow-quorum
# The renewals themselves would wait.
keeps_locks 'a a b' 3 apply_files 3 slow-writer

# L4: the second connection keeps nothing alive on a host that is partitioned during a transfer.
copy_files 1 partitioned
wan_link 3 down
ok 'L4: a partitioned host loses its lock' timeout 60 flock "$(host 1)/locks/host3" true
nok 'and its command has ended by then' kill -0 "$(< "$tmp/held3")"
wan_link 3 up
done_testing
