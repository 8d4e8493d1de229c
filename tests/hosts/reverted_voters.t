#!/usr/bin/env bash
# O10: after the voters are reverted to snapshots, an observer leaves the abandoned tree.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need etcdctl
patient_up 1
observer=$(cluster add observer)
etcd_up
write() { for _ in $(seq "$2"); do echo "$1" > "$(host 1)/etcd/f"; done; } # TEXT TIMES
strict_read() { got=$(gov cat --strict "$(host "$observer")/etcd/f"); }
gateway_has() { via "$observer" etcdctl get /f | grep -qx "$1"; }
set_aside() { find "$(state "$observer")" -name 'abandoned-*' ! -empty | wc -l; }
start_voter() { cluster start 1 && wait_for 10 write started 1; }
put /f first

# Both histories begin with a restart, so they use the same Raft term.
revert() { # LOST_WRITES NEW_WRITES
	cluster kill 1
	cp -a "$(state 1)" "$tmp/snapshot"
	start_voter
	write abandoned "$1"
	sync_host "$(host "$observer")"
	kill -STOP "$(cluster pid "$observer")"
	cluster kill 1
	rm -r "$(state 1)"
	mv "$tmp/snapshot" "$(state 1)"
	start_voter
	write current 1
	for i in $(seq "$2"); do echo "$i" > "$(host 1)/config/other"; done
	kill -CONT "$(cluster pid "$observer")"
	wait_for 10 strict_read
}

revert 40 0
is "$got" current "O10: a strict read is current on an observer that was ahead of the voters"
is "$(grep -c 'session: .* is open' "$DIR/$observer/log")" 2 "O10: the observer has a new session"
ok "its gateway follows" wait_for 10 gateway_has current
revert 10 40
is "$got" current "O10: and on one that the voters have overtaken"
is "$(set_aside)" 2 "each abandoned tree is kept, and an ordinary restart abandons none"
ok "the observer accepts writes" wait_for 10 touch "$(host "$observer")/config/new"
ok "both hosts have the same tree" wait_for 10 same 1 "$observer"
done_testing
