#!/bin/bash
# Each call of the replay queues behind all who ask the kernel at that time.  Where programs
# wait for a late one, as behind a restart, readers of history give way.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 2
a=$(host 1)/config b=$(host 2)/config

requests() { metric 2 govfs_fuse_requests; }
yields() { metric 2 govfs_old_yields; }
# shellcheck disable=SC2317
have_asked() { [ "$(requests)" -gt "$1" ]; }

echo old > "$a/f"
sync_host "$(host 2)"
exec 9< "$b" # where nobody is, nothing is replayed
old=$(host 2)/.gov/rev/$(rev 2)/config/f
fault 2 replay_hold 1
mkdir "$a"/{1..1000}
for _ in {1..4}; do
	while read -r _ < "$old"; do :; done &
done
sync_host "$(host 2)" &
waiter=$!
ok "O7: history is read beside a replay that is stuck" \
    wait_for 5 have_asked $(($(requests) + 5000))

before=$(yields)
fault 2 replay_hold 0
ok "it catches up" wait $waiter
ok "and has gone first meanwhile" test "$(yields)" -gt $((before + 4))
ok "the readers go on" wait_for 5 have_asked $(($(requests) + 5000))
is "$(jobs -pr | wc -l)" 4 "none has failed"
done_testing
