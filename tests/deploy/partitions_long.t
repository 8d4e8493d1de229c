#!/usr/bin/env bash
# Follows docs/partitions.md on four machines with systemd and the package.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need jq
need_container
exec > "$tmp/output"

. "$GOV_SRC/tests/deploy/machines.sh"
declare -A labels=([a]=db [b]='db web' [c]='db web' [d]=web)
page=partitions.md

field() { run_on a 'gov partition list --json' | jq -r "select(.name == \"$1\") | $2"; }
is_healthy() { [ "$(field "$1" .health)" = ok ]; }
main_pid() { run_on "$1" "systemctl show -P MainPID $2"; }
runs_installed() { run_on "$1" "test /proc/$(main_pid "$1" "$2")/exe -ef $3"; }

for name in a b c d; do
	boot $name
	run_on $name 'dpkg -i govfs.deb 2>&1'
	if [ $name = a ]; then
		run_on a "gov init --name a --listen ${addresses[a]}:7440"
	else
		run_on $name "gov join --name $name $(run_on a 'gov invite')"
	fi || bail_out "$name has not joined"
	follow $page 'Create a partition' 1 $name
	run_on $name "sed -i 's/^\[host\]/&\nlabels = ${labels[$name]}/' /etc/govfs/govfs.conf
	    systemctl reload govfs"
	wait_for 6 run_on a "grep -q . /gov/nodes/$name/labels"
done

follow $page 'Create a partition' 2
is "$(field team '[.hosts[].host] | sort | add') $(field edge '[.hosts[].host] | sort | add')" \
    'abc bcd' 'each partition runs on the hosts with its label'
ok 'the second partition listens on port 7451' run_on d 'ss -Hltn sport = 7451 | grep .'
ok 'the cluster is healthy' wait_for 6 run_on d 'gov health'
follow $page 'Use a partition'
nok 'a host outside the partition cannot write to it' run_on d 'touch /gov/team/config/x 2>&1'
nok 'and has no state directory for it' run_on d 'test -e /var/lib/govfs.d/team'

run_on d 'systemd-run -q -u watch sh -c "gov watch /gov/edge/config > /run/events"'
sees_event() {
	run_on b 'date +%N | gov put /gov/edge/config/site' && run_on d 'grep site /run/events'
}
ok 'a watcher sees a write from another host' wait_for 6 sees_event
run_on d 'systemctl stop watch'

for block in 1 2 3; do follow $page 'Back up and restore' $block; done
ok 'the backup unit works' \
    run_on a 'systemctl start govfs-backup@team; ls /var/backups/govfs.d/team/*'
follow $page 'Add or remove hosts'
follow $page 'Delete a partition'
nok 'its unit is disabled' run_on b 'systemctl is-enabled govfs@team2'

run_on b 'printf "[doors]\netcd = 2379\netcd_auth = none\n" >> /etc/govfs/clusters/edge.conf
    systemctl reload govfs@edge; systemctl -q enable --now govfs-doors@edge'
etcd_put() {
	run_on b 'curl -fs 127.0.0.1:2379/v3/kv/put -d @-' <<< '{"key":"L2s=","value":"dg=="}'
}
ok "the partition's gateway accepts a write" wait_for 6 etcd_put
is "$(run_on d 'gov cat --strict /gov/edge/etcd/k')" v 'the key is a file in the partition'

label() {
	run_on "$1" "sed -i 's/^labels.*/labels = $2/' /etc/govfs/govfs.conf; systemctl reload govfs"
}
runs_on() { [ "$(field "$1" '([.hosts[].host] | sort | add) + .health')" = "${2}ok" ]; }
run_on b 'systemctl -q enable --now govfs-backup@edge.timer'
label a 'db web'
label b 'db wbe'
ok 'a host without the label leaves once it has a successor' wait_for 9 runs_on edge acd
nok 'its gateway is stopped' run_on b 'systemctl is-active govfs-doors@edge'
label b 'db web'
label a db
ok 'it returns with its label' wait_for 9 runs_on edge bcd
ok 'and so does its gateway' wait_for 6 etcd_put
ok 'and its backup timer' run_on b 'systemctl is-active govfs-backup@edge.timer'

for name in b c; do run_on $name 'systemctl stop govfs@team'; done
wait_for 9 run_on a '(gov health /gov/team || :) | grep "recover --from-this-host --mount"'
placeholders['gov recover']='gov recover --yes'
for block in 1 2; do follow $page 'Recover from quorum loss' $block; done
run_on c 'mv /var/lib/govfs.d/team /var/lib/govfs.d/team.old-1'
ok 'the recovered partition has its hosts again' wait_for 15 runs_on team abc
ok 'and its data' wait_for 9 run_on c 'gov cat --strict /gov/team/config/workers'

daemon=$(main_pid b govfs@team)
ok 'the package upgrades' run_on b 'dpkg -i govfs.deb 2>&1'
for unit in govfs govfs@team govfs@edge; do
	ok "$unit runs the new program" runs_installed b $unit /usr/sbin/govfsd
done
is "$(main_pid b govfs@team)" "$daemon" 'the daemon was replaced in place'
ok 'the gateway runs the new program' runs_installed b govfs-doors@edge /usr/sbin/govfs-doors
ok 'the agent runs the new program' runs_installed b govfs-partitions /usr/bin/gov
follow $page 'Run another cluster by hand'

for name in team edge; do
	wait_for 6 run_on c "gov transfer --mount /gov/$name"
done
machine c container_stop KILL
ok 'one partition survives the loss of its leader' \
    wait_for 6 run_on a 'echo 9 | gov put /gov/team/config/workers'
ok 'and so does the other' wait_for 6 run_on d 'echo 9 | gov put /gov/edge/config/site'
ok 'health reports the missing host' \
    wait_for 6 run_on a '(gov health || :) | grep partition-degraded'

like "$(run_on a 'gov partition delete -y edge --timeout 20s 2>&1'; echo "exit $?")" \
    '*still have data of the partition edge: c.*exit 1' 'delete names the host that is down'
nok "the partition's gateway is stopped" run_on b 'systemctl is-active govfs-doors@edge'
boot c
ok 'after a reboot, the host has its partition again' wait_for 9 is_healthy team
ok 'a second run finishes the deletion' run_on a 'gov partition delete -y edge'
ok 'the other partition is deleted' run_on d 'gov partition delete -y team'
for name in a b c; do
	is "$(run_on $name 'find /gov.d /var/lib/govfs.d -mindepth 1')" '' "$name keeps nothing"
done
ok "the cluster that was made by hand is untouched" run_on d 'gov status /gov.d/lab'
ok 'purging the package removes it' run_on d 'dpkg -P govfs 2>&1
    test ! -e /gov.d; test ! -e /var/lib/govfs.d; ! grep fuse.govfs /proc/mounts'
followed_all $page
exec >&"$tap_out"
done_testing
