#!/usr/bin/env bash
# Follows the recovery guides with a partition present, and checks its copies, settings and gateways.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need_mounts
need jq
need curl
cluster_up 3
declare -A numbers=([a]=1 [b]=2 [c]=3)
declare -a addresses gateways

stop_root() {
	! cluster pid "$1" &> /dev/null || cluster kill "$1"
	umount -l "$(host "$1")" 2> /dev/null || :
}
# set_up I COMMAND...: gov init or gov join, with the paths and the address of host I
set_up() {
	gov "${@:2}" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "h$1" \
	    --listen "${addresses[$1]}" && cluster start "$1" && wait_for 9 writes "$(host "$1")"
}
# Translates a command for a host with systemd and the default paths.
run_on() {
	local i=${numbers[$1]} line=${2%% #*} words
	line=$(sed "s, /gov\\b, $DIR/$i/gov,g; s,/var/lib/govfs,$DIR/$i/state,g
	    s,/etc/govfs,$DIR/$i,g; s,/var/backups,$tmp,; s,--listen [^ ]*,,; s,remove c,remove h3,
	    s,[.]lost,&-$RANDOM," <<< "$line")
	read -ra words <<< "$line"
	case $line in
	'systemctl stop govfs') stop_root "$i" ;;
	'systemctl start govfs') cluster start "$i" ;;
	'systemctl stop govfs@team') ;; # the test has killed it
	'gov init'* | 'gov join'*) set_up "$i" "${words[@]:1}" ;;
	'gov recover'*--mount*) gov "${words[@]:1}" -y ;;
	'gov recover'*) gov "${words[@]:1}" -y --state "$(state "$i")" && cluster start "$i" ;;
	'gov invite'*) wait_for 9 gov "${words[@]:1}" --state "$(state "$i")" ;;
	*) GOV_STATE=$(state "$i") eval "$line" ;;
	esac
}
restore_root() {
	for i in 1 2 3; do
		stop_root $i
		rm -r "$(state $i)" "$DIR/$i/govfs.conf"
	done
	cp "$tmp/$1.tar.zst" "$tmp/gov.tar.zst"
	for block in 1 2; do follow recovery.md 'Restore the cluster from a backup' $block; done
}
identities() { cat "$DIR"/[123]/state.d/team/identity; }
settings() { cat "$DIR"/[123]/clusters/team.conf; }
# A gateway exits when its state directory is replaced, and systemd would start it again.
gateway_writes() {
	if ! kill -0 "${gateways[$1]:-none}"; then
		"$GOV_BUILD/govfs-doors" -c "$DIR/$1/clusters/team.conf" &>> "$tmp/doors.$1" &
		gateways[$1]=$!
	fi
	curl -fsm 10 -o /dev/null "127.0.0.1:$((2378 + $1))/v3/kv/put" -d '{"key":"L2s="}'
}
# is_intact WHEN [HOST...]
is_intact() {
	local i hosts=("${@:2}")
	[ $# -gt 1 ] || hosts=(1 2 3)
	is "$(settings)" "$old_settings" "$1: its settings are unchanged"
	for i in 1 2 3; do
		ok "$1: host $i has its data" wait_for 9 grep -qx precious "$(host $i)/team/config/data"
		ok "$1: and a gateway" wait_for 9 gateway_writes $i
	done
	ok "$1: the partition is healthy" wait_for 9 runs_on team "${hosts[@]}"
}
kept_copies() { is "$(identities)" "$old_identities" "$1: no copy was erased"; }
relabel() {
	label 1 db
	ok 'hosts without the label stay, and health says why' wait_for 9 has_problem 'stays until 3'
	for i in 2 3; do label $i db; done
}

for i in 1 2 3; do
	addresses[i]=$(sed -n 's/^listen = //p' "$DIR/$i/govfs.conf")
	label $i db
done
cluster partitions
gov backup --mount "$(host 1)" "$tmp/before.tar.zst" &> /dev/null
partition create team --hosts host=h1 --timeout 3m > /dev/null
gov put "$(host 1)/team/config/data" <<< precious
gov backup --mount "$(host 1)" "$tmp/small.tar.zst" &> /dev/null
ok 'gov partition set changes the selector' partition set team --hosts db --timeout 3m
for i in 1 2 3; do
	printf '[doors]\netcd = %d\netcd_auth = none\n' $((2378 + i)) \
	    >> "$DIR/$i/clusters/team.conf"
done
old_settings=$(settings) old_identities=$(identities)

# ---- the root is restored ----

restore_root small
relabel
is_intact 'a backup with an older selector'
kept_copies 'a backup with an older selector'

# Host 3 misses a deletion, and the backup has neither the record nor the tombstone.
partition create gone --hosts db --timeout 3m > /dev/null
crash 3/agent
partition delete -y gone --timeout 1s &> /dev/null
for i in 1 2; do wait_for 9 is_erased $i gone; done
wait_for 9 is_unwritable "$DIR/3/state.d/gone"
restore_root before
relabel
is_intact 'a backup without the partition'
kept_copies 'a backup without the partition'
ok 'a lone copy of a deleted partition is reported' \
    wait_for 9 field_is gone '.state + " " + .health' 'unlisted degraded'
nok 'but does not come back' test -L "$(host 1)/gone"
echo erasing > "$DIR/3/state.d/gone.partition"
ok 'and can be discarded' wait_for 9 field_is gone .name ''

# ---- the root loses its quorum ----

for i in 2 3; do stop_root $i; done
wait_for 9 is_unwritable "$(state 1)"
for block in 2 3 4; do follow recovery.md 'Rebuild from a surviving host' $block; done
numbers[b]=3
follow recovery.md 'Rebuild from a surviving host' 4
numbers[b]=2
relabel
is_intact 'quorum loss'
kept_copies 'quorum loss'

# ---- a host is replaced, and misses the deletion of a partition that only it has ----

partition create solo --hosts host=h3 --timeout 3m > /dev/null
stop_root 3
follow operate.md 'Replace a failed host' 1
partition delete -y solo &> /dev/null
wait_for 9 test ! -e "$DIR/3/state.d/team"
for block in 2 3; do follow operate.md 'Replace a failed host' $block; done
is_intact replacement
ok 'the deleted partition is erased, although it has a quorum' wait_for 9 is_erased 3 solo
is "$(field solo .name)" '' 'and is not listed'

# ---- hosts are renamed ----

old_identities=$(identities)
placeholders['name = e']='name = h5'
follow operate.md 'Rename a host'
is_intact 'a rename' 1 2 5
sed -i 's/^name = .*/name = h4/' "$DIR/2/govfs.conf"
cluster restart 2
is_intact 'a rename with a reload' 1 4 5
kept_copies renames
stop_root 2
cluster start 2

# ---- the partition loses its quorum ----

for i in 2 3; do crash $i/agent; crash $i/state.d/team; done
has_remedy() { gov health "$(host 1)/team" | grep -qF "$1"; }
ok "the remedy names the partition" \
    wait_for 9 has_remedy "'gov recover --from-this-host --mount $(mount_of 1 team)'"
wait_for 9 is_unwritable "$DIR/1/state.d/team"
for block in 1 2; do follow partitions.md 'Recover from quorum loss' $block; done
numbers[b]=3
follow partitions.md 'Recover from quorum loss' 2
cluster partitions
is_intact "the partition's quorum loss" 1 4 5
like "$(gov log "$(host 3)/team/config/data")" '*data*' 'its history has survived'
ok 'the partition is deleted' partition delete -y team --timeout 3m
for i in 1 2 3; do ok "host $i keeps no old state" is_erased $i team; done
show_agents
done_testing
