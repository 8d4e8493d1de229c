#!/usr/bin/env bash
# A host gets the others' tree as a whole, and its kernel is told name by name: a program
# lists a directory all the while.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3
H=$(host 1)/config/d L=$(host 2)/config/d
gov transfer h2 --state "$(state 2)" > /dev/null
mkdir "$L" "$L"/old{1,2,3}
sync_host "$(host 1)"
ls -l "$H" > /dev/null # its kernel knows them

fault 1 net_drop_out -1
fault 1 net_drop_in -1
for i in 1 2 3; do
	rmdir "$L/old$i"
	mkdir "$L/new$i"
	for h in 2 3; do gov checkpoint --state "$(state $h)" > /dev/null; done
done
gov checkpoint --state "$(state 2)" > /dev/null
timeout 120 python3 - "$H" > "$tmp/seen" <<-'PY' &
import os, sys, time
last = None
while last != 'new1 new2 new3':
    now = ' '.join(sorted(os.listdir(sys.argv[1])))
    if now != last:
        print(now, flush=True)
    last = now
    time.sleep(0.005)
PY
lister=$!
wait_for 10 test -s "$tmp/seen"
lag 1
fault 1 net_drop_out 0
fault 1 net_drop_in 0
wait_for 10 same 1 2
wait_for 5 waits_or_has_ended 1 $lister
end_lag 1
ok "it comes to show the others' names" wait $lister
ok "by a checkpoint" grep -q "fetching a checkpoint" "$DIR/1/log"
is "$(cat "$tmp/seen")" "old1 old2 old3
new1 new2 new3" "O10: no listing had some of both"
done_testing
