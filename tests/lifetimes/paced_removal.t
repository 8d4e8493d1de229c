#!/usr/bin/env bash
# The ephemeral files of a process that has ended are not removed faster than replay shows it:
# other programs' opens would wait behind them.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
patient_up 1
dir=$(host 1)/config/lives
mkdir "$dir"
setfattr -n gov.lifetime -v open "$dir"

python3 - "$dir" <<'PY' &
import os, signal, sys
for i in range(300):
    os.open(f'{sys.argv[1]}/{i}', os.O_WRONLY | os.O_CREAT)
signal.pause()
PY
holder=$!
wait_for 10 test -e "$dir/299" || bail_out 'the files were not created'

queue_has_all() { [ "$(metric 1 govfs_replay_queue)" -ge 300 ]; }
fault 1 replay_hold 1
began=$(now_ms)
kill "$holder"
ok "T4: all removals are committed although this host's replay is stuck" wait_for 10 queue_has_all
# Beyond LIMIT_REAPS_QUEUED, each waits LIMIT_REAP_PAUSE_MS.
ok "but the last ones with pauses" test $(($(now_ms) - began)) -ge $(((300 - 257) * 10))
fault 1 replay_hold 0
is_empty() { [ -z "$(ls "$dir")" ]; }
ok "then the host shows them" wait_for 5 is_empty
done_testing
