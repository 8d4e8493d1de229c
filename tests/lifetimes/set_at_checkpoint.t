#!/usr/bin/env bash
# T4, O10: a host sets gov.lifetime, and a checkpoint skips both that commit and a touch.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need python3
long_sessions_up 2
cluster add observer > /dev/null && cluster ready 60
impatient 3
cluster restart 3 > /dev/null && cluster ready 60
leader=$(cluster leader)
follower=$((3 - leader))
there=$(host "$leader")/config/service here=$(host 3)/config/service
touch "$there" && sync_host "$(host 3)/config"
n_before=$(n_checkpoints 3)
is_in_wal() { grep -qrF "$1" "$(state "$leader")/wal"; }

# Both are committed, but the observer is partitioned before it learns of them.  The touch comes
# first, because other hosts cannot change an ephemeral file.  Its mtime is text in the WAL.
fault $follower wal_sync_hold 1
python3 -c 'import os, sys
os.utime(sys.argv[1], ns=(0, int.from_bytes(b"0mtiitm0", "big")))' "$there" &
toucher=$!
ok 'the leader has the touch' wait_for 20 is_in_wal 0mtiitm0
python3 -c 'import os, sys
os.setxattr(os.open(sys.argv[1], os.O_WRONLY), "gov.lifetime", b"open")' "$here" 2> /dev/null &
holder=$!
ok 'the leader has the lifetime' wait_for 20 is_in_wal gov.lifetime
partition 3
fault $follower wal_sync_hold 0
ok 'the touch is committed' wait $toucher
has_lifetime() { [ "$(gov attr "$there" gov.lifetime 2> /dev/null)" = open ]; }
ok 'the lifetime is committed' wait_for 20 has_lifetime
discard_entries 1 2
nok 'O5: the call times out' wait $holder
reconnect 3

has_caught_up() { [ "$(n_checkpoints 3)" -gt "$n_before" ]; }
ok 'the observer has installed a checkpoint' wait_for 20 has_caught_up
ok 'T4: the file ends with its holder' wait_for 10 test ! -e "$there"
omits 'are lost' 0 'O10: the observer has kept its session' cat "$DIR/3/log"
done_testing
