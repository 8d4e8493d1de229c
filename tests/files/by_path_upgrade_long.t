#!/usr/bin/env bash
# F14 beside release 0.4.0, which has no barrier before a change, and with five voters.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 getfattr
need_release 80862e6f
make_tmp
old=$release/govfsd new=$GOVFSD
# A reload starts the program that has the daemon's path by then.
install_daemon() { cp "$1" "$tmp/govfsd.new" && mv "$tmp/govfsd.new" "$tmp/govfsd"; }
reload_as() { # PROGRAM HOST
	install_daemon "$1" && cluster restart "$2" && cmp "$1" "/proc/$(cluster pid "$2")/exe"
}
install_daemon "$old"
GOVFSD=$tmp/govfsd
GOV=$release/gov patient_up 3

leads() { gov transfer --state "$(state "$1")" "h$1" > /dev/null; [ "$(cluster leader)" = "$1" ]; }

seed=$GOV_SEED
compare() { # LEADER HOST LAGGING_HOST
	local dir=random.$((++seed)) status
	wait_for 10 leads "$1"
	mkdir "$(host "$2")/$dir" "$tmp/$dir"
	sync_host "$(host "$3")"
	fault "$3" wal_sync_delay_ms 20
	fault "$3" replay_delay_ms 10
	python3 "$GOV_SRC/tests/files/random_hosts.py" paths "$seed" 20 "$tmp/$dir" \
	    "$(host "$2")/$dir" "$(host "$3")/$dir"
	status=$?
	fault "$3" wal_sync_delay_ms 0
	fault "$3" replay_delay_ms 0
	return $status
}

# Another host's switches make many of these calls walk twice.
append_lines() {
	local n=0
	until [ -e "$tmp/enough" ]; do
		ln -s a "$(host 3)/next" && mv -T "$(host 3)/next" "$(host 3)/current" &&
		    echo $((++n)) >> "$(host 1)/current/log" || return
	done
	seq $n | cmp - "$(host 1)/a/log"
}
mkdir "$(host 1)/a" && ln -s a "$(host 1)/current" && sync_host "$(host 3)"
append_lines &
ok "host 1 is upgraded under a writer" reload_as "$new" 1
ok "downgraded" reload_as "$old" 1
ok "and upgraded again" reload_as "$new" 1
touch "$tmp/enough"
ok "O9: the writer saw no error and lost no line" wait $!

ok "host 2 is upgraded" reload_as "$new" 2
ok "F14: with an old leader" compare 3 1 2
ok "F14: with an old follower" compare 1 1 2
echo new > "$(host 1)/a/f"
sync_host "$(host 3)"
gov put "$(host 3)/a/g" < "$(host 3)/a/f"
is "$(gov cat --strict "$(host 1)/a/g")" new "the old follower's barriers and writes work"

ok "host 3 is upgraded" reload_as "$new" 3
cluster add observer > /dev/null && cluster ready 60
ok "F14: on an observer" compare 1 2 4
cluster down
rm -r "$DIR"

has_five_voters() {
	[ "$(gov status --state "$(state 1)" | awk '$2 ~ /^(voter|leader)$/' | wc -l)" = 5 ]
}
patient_up 5
wait_for 10 gov members --voters 5 --state "$(state 1)" > /dev/null
ok "a new cluster has five voters" wait_for 10 has_five_voters
ok "F14: with five voters" compare 1 2 5
done_testing
