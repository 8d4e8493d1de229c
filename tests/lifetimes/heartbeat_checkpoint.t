#!/usr/bin/env bash
# T6, O10: an open heartbeat returns after a checkpoint has removed its expired file.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
need python3
long_sessions_up 1
cluster add observer > /dev/null && cluster ready 60
there=$(host 1)/config here=$(host 2)/config
mkdir "$here/web" && gov attr "$here/web" gov.lifetime ttl=1h

exec 4> "$here/web/expired" 5> "$here/web/replaced" 6> "$here/own" 7> "$here/permanent"
beat() { python3 -c 'import errno, os, sys
try:
    os.pwrite(int(sys.argv[1]), b"alive", 0)
    os.fsync(int(sys.argv[1]))
    print("ok")
except OSError as e:
    print(errno.errorcode[e.errno])' "$1"; }
beat 6 > /dev/null && gov attr "$here/own" gov.lifetime ttl=1h
is "$(beat 4) $(beat 5) $(beat 6) $(beat 7)" 'ok ok ok ok' 'four files stay open'

# The observer cannot tell these deletions from expiries.
n_before=$(n_checkpoints 2)
partition 2
rm "$there"/{web/expired,web/replaced,own,permanent}
echo another > "$there/web/replaced"
discard_entries 1
reconnect 2
has_caught_up() { [ "$(n_checkpoints 2)" -gt "$n_before" ]; }
wait_for 20 has_caught_up
cluster ready 60 && sync_host "$here"

is "$(beat 4) $(sync_host "$there" && cat "$there/web/expired")" 'ok alive' \
    'T6: the next heartbeat creates the file again'
is "$(beat 5) $(cat "$there/web/replaced")" 'ESTALE another' 'T6: unless its name is taken'
is "$(beat 6)" ESTALE 'T6: or it had a TTL of its own'
is "$(beat 7) $(find "$there" -name permanent)" 'ok ' 'a deleted file without a TTL stays deleted'
exec 4>&- 5>&- 6>&- 7>&-
done_testing
