#!/usr/bin/env bash
# L3, L7: a request that waits on a descriptor whose lock is broken fails, and leaves no lock.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
patient_up 1
A=$(host 1)
file=$A/config/lock
touch "$file"

exec 8< "$file" && flock 8
exec 9<> "$file"
python3 -c '
import errno, fcntl
fcntl.lockf(9, fcntl.LOCK_EX)
try:
    fcntl.flock(9, fcntl.LOCK_EX)
except OSError as e:
    print(errno.errorcode[e.errno])' > "$tmp/result" &
waiter=$!
wait_for 60 grep -q ^waits "$A/.gov/locks/config/lock"
gov lock --break "$file" &> /dev/null &
breaker=$!
wait $waiter
is "$(cat "$tmp/result")" EIO 'L7: the waiting request fails'
ok 'L3: the lock is free while that descriptor is still open' wait_for 10 flock -n "$file" true
{ exec 8<&- 9<&-; } 2> /dev/null
wait $breaker
done_testing
