#!/usr/bin/env bash
# O4: a replay that is busy with one large revision is not stuck, so a barrier waits for it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr
patient_up 2
a=$(host 1)/config/many b=$(host 2)/config/many
mkdir "$a" "$tmp/files"
sync_host "$(host 2)"
ls "$b" # from now on, the kernel is told of each file there
(cd "$tmp/files" && seq 2000 | xargs touch)

# The helper gets a moment now and then for 3 s, as on a busy machine.
helper=$(pgrep -P "$(cluster pid 2)" -f replay)
kill -STOP "$helper"
gov apply "$tmp/files" "$a" > /dev/null
python3 -c '
import os, signal, sys, time
for _ in range(15):
    time.sleep(0.2)
    os.kill(int(sys.argv[1]), signal.SIGCONT)
    time.sleep(0.002)
    os.kill(int(sys.argv[1]), signal.SIGSTOP)
os.kill(int(sys.argv[1]), signal.SIGCONT)' "$helper" &
ok "O4: a barrier waits for a slow revision" getfattr --absolute-names -n gov.sync "$(host 2)" > /dev/null
is "$(find "$b" -type f | wc -l)" 2000 "O4: and then all of it is visible"
wait
done_testing
