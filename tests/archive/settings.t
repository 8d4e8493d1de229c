#!/usr/bin/env bash
# Archive settings belong to the cluster, and every host reports a mismatch.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 3
ships one 1
archived 1
ok "A9: a voter without [archive] raises an alarm on other hosts" \
    wait_for 3 alarmed 3 '^archive-mismatch: h2 has no'
ships other 2
ok "A9: so does another URL" wait_for 3 alarmed 3 'h2 archives to s3://gov/other'
openssl rand -hex 32 > "$tmp/other.key"
ships one 2
cluster kill 2
GOV_ARCHIVE_KEY=$tmp/other.key cluster start 2
ok "A9: so does another key" wait_for 3 alarmed 3 'h2 has archive key fingerprint'
sed -i '/^\[archive\]/,$d' "$DIR/2/govfs.conf"
cluster kill 2
cluster start 2
wait_for 3 alarmed 3 'h2 has no'

exits 1 "disable is refused while a voter archives" archive_on 3 disable 2> /dev/null
gov member demote --state "$(state 2)" h1 > /dev/null
ok "A9: demoting the only configured host raises an alarm" \
    wait_for 3 alarmed 3 '^archive-stopped'
cluster ready
ok "govfs-archive disable succeeds" archive_on 3 disable > /dev/null
ok "... and clears the alarm" wait_for 3 calm 2

ships two 2 3
archived 3
ok "matching settings raise no alarm" wait_for 3 calm 3
for i in 2 3; do
	sed -i '/^\[archive\]/,$d' "$DIR/$i/govfs.conf"
	cluster restart "$i"
done
ok "nor does removing [archive] from every voter" wait_for 3 calm 3
ok "all hosts have one digest" wait_for 3 same 1 2 3

done_testing
