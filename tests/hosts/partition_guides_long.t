#!/usr/bin/env bash
# Procedures of the other guides, with a partition on four hosts.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need_mounts
need jq strace
cluster_up 4
for i in 1 2 3 4; do label $i db || bail_out "h$i does not publish its label"; done
cluster partitions
partition create team --hosts db --timeout 3m > /dev/null
gov put "$(host 1)/team/config/data" <<< precious

# ---- an idle agent ----

# Every round reads about 6 KB: the table, and its partition's status, record and configuration.
# /proc/PID/io does not count recv(2).  A slow machine only lowers the count.
is_idle() {
	local bytes
	timeout 2 strace -qq -o "$tmp/calls" -e trace=recvfrom -s 0 -p "$(cat "$DIR/4/agent.pid")"
	bytes=$(awk '!/MSG_PEEK/ && $(NF - 1) == "=" { n += $NF } END { print n + 0 }' "$tmp/calls")
	echo "# $bytes bytes"
	((bytes > 0 && bytes < 40000))
}
ok 'the agent slows down when the table does not change' wait_for 3 is_idle

# ---- a partition is restored from its archive ----

mkdir "$tmp/archive"
(umask 077; printf '%064d\n' 7 > "$tmp/team.key")
for i in 1 2 3 4; do
	printf '[archive]\nurl = file://%s\nkey = %s\n' "$tmp/archive" "$tmp/team.key" \
	    >> "$DIR/$i/clusters/team.conf"
	kill -HUP "$(cat "$DIR/$i/state.d/team.pid")"
done
is_archived() {
	gov status --json "$(host 1)/team" | jq -e '.archive.rev >= .rev' > /dev/null
}
wait_for 9 is_archived
wait_for 9 gov put "$(host 1)/team/config/later" <<< first
first=$(gov sync "$(host 1)/team")
gov put "$(host 1)/team/config/later" <<< second
wait_for 9 is_archived
restore() { partition create "$1" --hosts host=h1 --timeout 3m --from "${@:2}" &> "$tmp/out"; }
exits 2 '--to needs an archive' restore copy "$tmp/file" --to 1
exits 1 'without its key, the archive is refused' restore copy "file://$tmp/archive"
is "$(field copy .name)$(find "$DIR/1/state.d" -name 'copy*')" '' 'and nothing is created'
GOV_ARCHIVE_KEY=$tmp/team.key ok 'a partition is created from an archive' \
    restore copy "file://$tmp/archive" --to "$first"
is "$(cat "$(host 1)"/copy/config/{data,later} | xargs)" 'precious first' 'at the given revision'
nok 'the download is removed' test -e "$DIR/1/state.d/copy.fetched"
partition delete -y copy > /dev/null

# ---- the root is restored ----

gov backup --mount "$(host 1)" "$tmp/root.tar" &> /dev/null
declare -a addresses
set_up() {
	gov "${@:2}" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "h$1" \
	    --listen "${addresses[$1]}" > /dev/null && cluster start "$1" &&
	    wait_for 9 writes "$(host "$1")"
}
restore_root() {
	for i in 1 2 3 4; do
		addresses[i]=$(sed -n 's/^listen = //p' "$DIR/$i/govfs.conf")
		cluster kill $i
		umount -l "$(host $i)"
		rm -r "$(state $i)" "$DIR/$i/govfs.conf"
	done
	set_up 1 init --from "$tmp/root.tar"
	for i in 2 3 4; do set_up $i join "$(wait_for 9 gov invite --state "$(state 1)")"; done
	for i in 1 2 3; do label $i db; done
	ok 'a fourth host without its label stays, and health says why' \
	    wait_for 9 has_problem 'h4 has not been selected since the root was restored'
	ok 'it keeps its copy' has_data 4 team
}
restore_root
label 4 db
ok 'with the label, the partition is healthy' wait_for 9 runs_on team 1 2 3 4
label 4 other
ok 'removing the label in the new root makes the host leave' wait_for 9 runs_on team 1 2 3
label 4 db
wait_for 9 runs_on team 1 2 3 4
restore_root
ok 'gov partition set makes it leave too' partition set team --hosts db --timeout 3m
ok 'and erase its copy' wait_for 9 test ! -e "$DIR/4/state.d/team"

# ---- the root's mount point moves ----

moved=$DIR/3/srv/gov
mkdir -p "$moved"
daemon=$(cluster pid 3)
kill "$daemon"
wait_for 9 is_dead "$daemon"
"$GOVFSD" -c "$DIR/3/govfs.conf" --state "$(state 3)" "$moved" &>> "$DIR/3/log" &
daemon=$!
ok 'the partition follows' wait_for 9 grep -qx precious "$moved/team/config/data"
ok 'its old mount point still leads to it' has_data 3 team
ok 'its other settings stay' grep -q '^key = ' "$DIR/3/clusters/team.conf"
ok 'it is healthy' wait_for 9 runs_on team 1 2 3
ok 'and can be deleted' partition delete -y team --timeout 3m
kill $daemon
wait $daemon

partition create solo --hosts host=h4 --timeout 3m > /dev/null
like "$(gov member remove h4 --state "$(state 1)" 2>&1; echo "exit $?")" \
    '*last copy of the partition solo*exit 0' 'gov member remove warns of a last copy'
show_agents
done_testing
