#!/usr/bin/env bash
# With the default timeouts, a slow link delays large changes, but ends no session.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/wan.sh"
wan_up a b b c
cluster_up 3
cluster add observer > /dev/null || bail_out 'no observer joins'
make_leader 1
for i in 1 2 3 4; do hold_lock $i; done
mkdir "$tmp/files"
for n in $(seq 15); do head -c 900000 /dev/urandom > "$tmp/files/$n"; done
has_file() { cmp -s "$tmp/files/$2" "$(host "$1")/config/$3"; } # I NUMBER PATH
bytes_out() { metric "$1" govfs_net_bytes_out; }

# ---- both followers share 10 Mbit/s ----

wan 10 10
ok '13 MB are copied over 10 Mbit/s' cp -r "$tmp/files" "$(host 1)/config/"
ok 'and reach the observer' wait_for 6 has_file 4 15 files/15
ok 'no host loses its lock' locks_are_held 1 2 3 4
ok 'the leader keeps its quorum' leads 1

# ---- an observer behind 2 Mbit/s ----

wan_regions='a a a c' wan 10 2
cp "$tmp/files/1" "$(host 1)/config/down"
echo next > "$(host 1)/config/next"
ok 'an observer follows a file that takes seconds' wait_for 6 has_file 4 1 down
ok 'and what comes after it' wait_for 6 grep -qx next "$(host 4)/config/next"
before=$(bytes_out 4)
head -c 500000 "$tmp/files/2" > "$tmp/files/half"
ok 'it saves a file that takes seconds each way' gov put "$(host 4)/config/up" < "$tmp/files/half"
ok 'and sends it only once' test $(($(bytes_out 4) - before)) -lt 1000000
ok 'it keeps its lock' locks_are_held 4

# ---- the quorum depends on a voter behind a slow link ----

wan_regions='a b a a' wan 10 4
cluster kill 3
term() { gov status --json --state "$(state 1)" | grep -o '"term":[0-9]*'; }
before=$(term)
ok 'a leader commits through a voter that needs seconds for the entry' \
    gov put "$(host 1)/config/to" < "$tmp/files/3"
ok 'and accepts such a command from that voter' gov put "$(host 2)/config/from" < "$tmp/files/4"
is "$(term)" "$before" 'without an election'

# ---- the leader fails in the middle of a frame ----

wan 0
cluster start 3
wait_for 6 has_file 3 4 from
make_leader 1
wan 10 2
before=$(bytes_out 1)
gov put "$(host 1)/config/torn" < "$tmp/files/5" &> /dev/null &
has_begun() { [ $(($(bytes_out 1) - before)) -gt 900000 ]; }
wait_for 6 has_begun
sleep 0.5 # a part of the frame arrives
wan_link 1 down
put_on() { gov put "$(host "$1")/config/after" <<< failover > /dev/null; }
ok 'followers that hold half a frame elect another leader' wait_for 3 put_on 2
steps_down() { [[ $(gov status --json --state "$(state 1)") == !(|*'"role":"leader"'*) ]]; }
ok 'and the old one steps down' wait_for 3 steps_down
wan_link 1 up
done_testing
