#!/usr/bin/env bash
# install.md's two servers and a third machine without a mount, under systemd.
# The cluster then reboots a host, and recovers from quorum loss on the third machine and on a server.
# Also: an installation after a removal starts the enabled reloaders, and a late state disk.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need_container
. "$GOV_SRC/tests/deploy/machines.sh"
exec > "$tmp/output"
section='Two servers and a small third machine'
placeholders=([10.9.0.1]=${addresses[c]})

for name in a b c; do
	boot $name
	run_on $name 'dpkg -i govfs.deb 2>&1'
done
run_on c 'rm /dev/fuse'
run_on a "gov init --listen ${addresses[a]}:7440 2>&1"
wait_for 9 guide_run a 'gov invite'
guide_run b 'gov join TOKEN'
follow install.md "$section"
ok 'all three hosts vote' wait_for 9 run_on a 'gov health | grep "OK: 3 of 3"'
for verb in reload restart; do
	ok "systemctl $verb works on c" run_on c "systemctl $verb govfs && gov sync"
done
machine c container_stop RTMIN+4
boot c
ok 'c starts at boot' run_on c 'systemctl is-active govfs'
# The options of the container's root contain "govfs", so look only at the types.
omits ' fuse\.govfs ' 0 'and mounts nothing' run_on c 'cat /proc/mounts'
ok 'nor creates the mount point' run_on c 'test ! -e /gov'

run_on b 'systemctl stop govfs'
ok 'a and c commit without b' wait_for 9 run_on a 'echo kept | gov put /gov/config/f'
run_on a 'systemctl stop govfs'
run_on b 'systemctl start govfs'
ok 'b and c have that write' wait_for 9 run_on b 'gov cat --strict /gov/config/f | grep -x kept'
ok 'and commit without a' wait_for 9 run_on b 'echo next | gov put /gov/config/f'
followed_all install.md "$section"

all_vote() { wait_for 9 run_on a 'gov health | grep "OK: 3 of 3"'; }
run_on a 'systemctl start govfs'
all_vote
placeholders['gov sync --loaded /gov/status --timeout 1m']=true # this cluster has no reloader
follow operate.md 'Reboot each host safely' 1
machine b container_stop RTMIN+4
ok 'writes continue while b reboots' wait_for 9 run_on a 'echo 1 | gov put /gov/config/g'
boot b
wait_for 9 run_on b 'gov status'
follow operate.md 'Reboot each host safely' 2
ok 'b votes again' all_vote

placeholders+=([--from-this-host]='--from-this-host --yes'
    ['gov status']='gov status || [ $? -ge 6 ]')
rebuild='Rebuild from a surviving host'
discard='systemctl stop govfs; rm -r /var/lib/govfs /etc/govfs/govfs.conf'
survives() {
	wait_for 9 run_on "$1" '(gov health || true) | grep no-majority'
	follow recovery.md "$rebuild" 1 "$1"
	ok "$1 shows its revision" grep -E "^$1 .* [0-9]+ +[0-9]+ " "$tmp/guide.out"
}
for name in a b; do run_on $name "$discard"; done
survives c
guide_run c 'gov recover --from-this-host' && guide_run c 'gov invite --uses 2'
for name in a b; do ok "$name joins the recovered third vote" guide_run $name 'gov join TOKEN'; done
all_vote

run_on b 'systemctl stop govfs'
run_on c "$discard"
survives a
for block in 2 3 4 5; do follow recovery.md "$rebuild" $block; done
wait_for 9 run_on a 'gov sync --all' # a new host's first report can show it as lagging
ok 'the third vote joins a recovered server' all_vote
follow recovery.md "$rebuild" 6
is "$(run_on c 'gov cat --strict config/f')" next 'the data has survived both recoveries'

run_on b 'mkdir -p /etc/govfs/reload
	printf "PATHS=/gov/config\nCOMMAND=true\n" | tee /etc/govfs/reload/{enabled,other}.conf
	systemctl -q enable --now govfs-reload@enabled; systemctl start govfs-reload@other
	dpkg -r govfs 2>&1; dpkg -i govfs.deb 2>&1'
is "$(run_on b 'systemctl is-active govfs-reload@{enabled,other}' | xargs)" 'active inactive' \
    'after a removal, the package starts only the enabled reloader'

run_on c 'systemctl stop govfs; mv /var/lib/govfs/identity /root; systemctl start --no-block govfs'
wait_for 9 run_on c 'journalctl -u govfs | grep "identity is missing"'
like "$(run_on c 'gov status 2>&1')" '*identity is missing*' 'gov names the missing state'
first_attempt=$(run_on c 'journalctl -u govfs -o short-unix | grep -B 9 -m 1 "identity is missing"' |
    awk '/Starting/ { start = $1 } END { print int($1 - start) }')
ok "the unit's attempts are seconds apart ($first_attempt)" test "$first_attempt" -ge 9
run_on c 'mv /root/identity /var/lib/govfs'
ok 'and starts when it appears' wait_for 9 run_on c 'systemctl is-active govfs'
exec >&"$tap_out"
done_testing
