#!/usr/bin/env bash
# L8: a release commits what was written under the lock, and nothing that is unfinished.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3 setfattr
patient_up 3
wait_for 5 setfattr -n gov.deliver -v write "$(host 1)/config" # validators need a feature level
run_actors locks/locked_writes.py idioms unfinished validators reload
ok "all hosts have the same digest" wait_for 10 same 1 2 3
done_testing
