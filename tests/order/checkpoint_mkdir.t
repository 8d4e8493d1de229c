#!/usr/bin/env bash
# O10: a mkdir lock whose call has timed out does not stay without an owner, although a checkpoint
# hides its result.  An earlier timeout costs no session.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need flock
CLUSTER_CONF=$'session_ttl_ms = 300000\nwrite_timeout_ms = 2000' cluster_up 1
observer=$(cluster add observer)
A=$(host 1) B=$(host "$observer")
is_writable() { touch "$B/config/probe" 2> /dev/null; }
has_proposed() { [ "$(metric 1 govfs_commands_proposed)" -ge "$1" ]; }
has_checkpoints() { [ "$(n_checkpoints "$observer")" -ge "$1" ]; }

# mkdir_unanswered NAME: the lock is taken, but the observer is partitioned before it hears so.
mkdir_unanswered() {
	local before
	wait_for 10 is_writable
	before=$(metric 1 govfs_commands_proposed)
	fault 1 wal_sync_hold 1
	mkdir "$B/locks/$1" 2> "$tmp/error" &
	wait_for 2 has_proposed $((before + 1))
	partition "$observer"
	fault 1 wal_sync_hold 0
	wait $!
	like "$(< "$tmp/error")" '*timed out*' "$1: mkdir times out"
	wait_for 1 test -d "$A/locks/$1"
}
# install_checkpoint COMMAND...: the command ends the partition.
install_checkpoint() {
	local before
	before=$(n_checkpoints "$observer")
	discard_entries 1
	"$@"
	wait_for 20 has_checkpoints $((before + 1))
}

mkdir_unanswered plain
install_checkpoint reconnect "$observer"
ok 'O10: another host can take the lock' wait_for 10 mkdir "$A/locks/plain" 2> /dev/null

mkdir_unanswered reloaded
install_checkpoint cluster restart "$observer"
ok 'O10: also after a reload' wait_for 10 mkdir "$A/locks/reloaded" 2> /dev/null

mkdir_unanswered answered
reconnect "$observer"
wait_for 10 is_writable
exec 9> "$B/locks/kept"
flock 9
partition "$observer"
install_checkpoint reconnect "$observer"
wait_for 10 is_writable
nok 'O10: once a later change is answered, locks outlast a checkpoint' flock -n "$A/locks/kept" true
exec 9>&-
done_testing
