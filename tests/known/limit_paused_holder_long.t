#!/usr/bin/env bash
# govfsd crashes and starts again while a gov lock is paused, beside a service with a heartbeat.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
here=$(host $me) there=$(host "$leader")
beat() { while :; do echo up > "$here/status/$1/a"; sleep 0.3; done 2> /dev/null; }
registration() { if [ -e "$there/status/$1/a" ]; then echo listed; else echo expired; fi; }

for ttl in 10s 60s; do
	mkdir "$here/status/$ttl" && gov ttl "$here/status/$ttl" $ttl > /dev/null
	beat $ttl {tap_out}>&- {tap_err}>&- &
	wait_for 5 test -e "$there/status/$ttl/a"
done
inode=$(stat -c %i "$there/status/60s/a")
gov lock "$here/locks/job" -- sh -c 'echo $PPID > "$0"; exec sleep 600' "$tmp/guard" &> /dev/null &
wait_for 5 test -s "$tmp/guard"
guard=$(< "$tmp/guard")
trap 'kill -CONT "$guard"; tap_cleanup' EXIT
kill -STOP "$guard"
cluster kill $me
cluster start $me

is_writable() { gov status --json --state "$(state "$me")" | grep -q '"writable": *true'; }
is_decided() { [ "$(registration 10s)" = expired ] || is_writable; }
wait_for 9 is_decided
is "$(registration 10s)" expired "CAVEATS in gov-lock(1): the other service's file expires"
wait_for 9 is_writable
is "$(stat -c %i "$there/status/60s/a")" "$inode" 'the workaround: a TTL of twice session_ttl_ms'
done_testing
