#!/usr/bin/env bash
# Who keeps govfsd to some processors, by taskset(1) or otherwise, has the last
# word, whatever the host has to do meanwhile.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need taskset
[ "$(nproc)" -gt 1 ] || skip_all "there is one processor"
need_mounts
cluster_up 2

# What host 2 shows its programs keeps its daemon busy.
write_some() {
	local i
	for i in {1..300}; do
		echo "$i" > "$(host 1)/config/f$((i % 10))"
	done
}
processors() { taskset -pc "$1" | sed 's/.*: //'; }
first=$(processors $$)
first=${first%%[-,]*}

write_some &
writer=$!
ok "the host shows what another writes" wait_for 5 \
    test -s "$(host 2)/config/f1"
pid=$(cluster pid 2)
ok "its daemon is kept to one processor" \
    taskset -apc "$first" "$pid" > /dev/null
wait "$writer"
sync_host "$(host 2)"
is "$(cat "$(host 2)/config/f0")" 300 "the host goes on"
is "$(processors "$pid")" "$first" "and the daemon stays where it was put"
done_testing
