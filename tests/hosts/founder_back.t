#!/usr/bin/env bash
# O1: the first host of a cluster has come to observe, and has no log any more.  It is to vote
# again, and gets the log from its beginning, where it was the only voter.  It must not lead by
# that, whatever stops it there: the others have gone on.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

member() { gov member "$@" --state "$(state 2)"; }
status() { gov status --json --state "$(state 1)"; }
says() { status | grep -Eq "$1"; }
votes() { [ "$(gov members --state "$(state 2)" | grep -Ec ' (leader|voter) ')" = "$1" ]; }
stands_by() { gov members --state "$(state 2)" | grep -Eq '^h1 +standby '; }
has_written() { [ "$(cat "$(state 1)"/wal/wal-* | tr -d '\0' | wc -c)" -gt 500000 ]; }
others() { for h in 2 3 4; do kill "-$1" "$(cluster pid $h)"; done; }

patient_up 1
for _ in $(seq 6); do head -c 1000000 /dev/urandom > "$(host 1)/config/large"; done
for _ in 2 3 4; do cluster add > /dev/null; done
wait_for 10 votes 3
wait_for 10 gov transfer h2 --state "$(state 1)" > /dev/null
member demote h1
wait_for 10 says '"role":"observer"' || bail_out "h1 doesn't observe"
cluster kill 1
rm -r "$(state 1)/wal"
cluster start 1

# Its next govfsd begins while nobody can send it anything, and then writes one part of the log.
# Until the others are stopped, that one waits for its configuration, which is a pipe.
: > "$DIR/1/log"
conf=$DIR/1/govfs.conf
mv "$conf" "$tmp/conf" && mkfifo "$conf"
member promote h1
wait_for 10 grep -q 'now eligible to vote' "$DIR/1/log" || bail_out "h1 isn't to vote"
exec {pipe}> "$conf"
wait_for 10 stands_by
others STOP
mv "$tmp/conf" "$conf"
cat "$conf" >&"$pipe"
exec {pipe}>&-
wait_for 10 grep -q 'is mounted' "$DIR/1/log"
fault 1 wal_sync_hold 1
others CONT
wait_for 10 has_written
others STOP
cluster kill 1
cluster start 1
ok "it begins with a log that ends where it was the only voter" says '"voters":1,'
ok "and has no leader when an election would be over" \
    wait_for 1 says '"health":"(suspended|lost)","since_s":[2-9],"role":"follower"'
others CONT
ok "O1: it gets what is written now" wait_for 3 sh -c \
    "echo new > '$(host 2)/config/new' && test -s '$(host 1)/config/new'"
nok "and has not led meanwhile" grep -q 'h1 is the leader' "$DIR/1/log"
ok "O2: all are equal" wait_for 3 same 1 2 3 4
ok "it can vote" member drain h3
ok "and lead" wait_for 3 gov transfer h1 --state "$(state 2)"
done_testing
