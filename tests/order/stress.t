#!/usr/bin/env bash
# O9: programs call all that there is to call, right or wrong, while one govfsd after the
# other takes the mount over; none of them ends by it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need stress-ng
cluster_up 1
at=$(host 1)/config/stress
mkdir "$at"

pid=$(cluster pid 1)
replace() { while [ ! -e "$tmp/end" ]; do cluster restart 1 || return; done; }
replace &
replacing=$!
for what in dir fcntl flock inode-flags inotify lease rename utime xattr; do
	ok "$what" timeout 60 stress-ng --$what 2 --timeout 1 --temp-path "$at"
done
touch "$tmp/end"
ok "each takes over" wait "$replacing"
is "$(cluster pid 1)" "$pid" "it is the process that it was"
ok "and takes writes" sh -c 'echo x > "$0/after"' "$at"
done_testing
