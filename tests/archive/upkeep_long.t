#!/usr/bin/env bash
# Idle requests, retention, verification, and times near the end of the archive.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 3
URL=$(url one)
c=$(host 1)/config
ships one 1 2 3
archived 1
first=$(echo secret | gov put --print-rev "$c/f")
echo harmless > "$c/f"
archived 1
ok "A2: the present moment of an idle cluster can be restored" fetched "$URL" now
exits 3 "A8: a time in the future is refused" fetched "$URL" 2099-01-01

requests() { grep -c "$1" "$tmp/s3/requests"; }
has_requests() { [ "$(requests "$1")" -ge "$2" ]; }
: > "$tmp/s3/requests"
began=$SECONDS
wait_for 9 has_requests '^PUT .*/head ' 3
diag "$(requests ^GET) GET requests in $((SECONDS - began)) s"
# Polling once a second on each host made 180.  The margin allows for an election.
ok "an idle cluster polls rarely" test "$(requests ^GET)" -le $((2 * (SECONDS - began)))

verify() { archive_on 1 verify &> "$tmp/verified"; }
trees() { find "$(objects one)/tree" -type f | sort; }
has_two_trees() { [ "$(trees | wc -l)" -ge 2 ]; }
checkpoints 1 2 3
wait_for 3 has_two_trees
AWS_SECRET_ACCESS_KEY=wrong exits 1 "verification fails without access to the store" verify
nok "... but does not record damage" test -e "$(state 1)/unverified"
oldest=$(trees | head -n 1)
store_has "cold=${oldest##*/}"
exits 1 "a checkpoint in cold storage fails verification" verify
like "$(cat "$tmp/verified")" '*cold storage*' "... with the cause"
store_has
mv "$oldest" "$tmp/saved"
exits 1 "A2: so does the loss of the oldest checkpoint" verify
mv "$tmp/saved" "$oldest"
truncate -s -1 "$(trees | tail -n 1)"
exits 1 "so does a corrupt checkpoint" verify
checkpoints 1 2 3
ok "... which gov checkpoint repairs on an idle cluster" wait_for 3 verify

uploader=$(shipper 1)
KEEP=1s ships one "$uploader"
ok "A9: a shorter keep raises an alarm" wait_for 3 alarmed 2 "h$uploader has keep = 1s"
: > "$tmp/s3/requests"
echo more > "$c/g"
archived 1
checkpoints 1 2 3
wait_for 3 has_requests 'uploads= ' 1 # the last request of a retention pass
ok "A9: ... and deletes nothing" fetched "$URL" "$first"

KEEP=1s ships one 1 2 3
last=$(echo secret | gov put --print-rev "$c/f")
echo harmless > "$c/f"
expired() { ! fetched "$URL" "$last" && grep -q 'the oldest' "$tmp/fetched.err"; }
ok "retention goes on while the cluster is idle" wait_for 6 expired

archived 1
store_has full
echo unarchived > "$c/f"
exits 3 "A8: a time after uploads stopped is refused" fetched "$URL" now

done_testing
