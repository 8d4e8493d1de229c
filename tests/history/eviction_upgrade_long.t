#!/usr/bin/env bash
# eviction_upgrade_long.t: history written before fair eviction opens whole, and is then protected.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/compat/stored.sh"
need_mounts
need getfattr jq zstd
unpack 3
cluster up 2 || bail_out 'the stored cluster does not start'
one=$(host 1)
# The 400 versions of the busy file follow the small writes.
busy=$one/.gov/rev/$(($(tail -n 1 "$stored/versions" | cut -d' ' -f2) + 5))/busy
ok "H1: the busy file's old versions are there" test -s "$busy"

gov quota --history 1M "$one"
for i in {1..400}; do printf "%3000d" "$i" > "$one/busy"; done
cluster kill 1 && cluster start 1 && cluster ready # drops the kernel's cache of old revisions
like "$(cat "$busy" 2>&1)" "*No data available" "H4: the busy file's old records are evicted"
ok "H4: the quiet files keep theirs" has_old_history 1
ok "H4: all hosts evict the same" wait_for 6 same 1 2
done_testing
