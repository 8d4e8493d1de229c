#!/usr/bin/env bash
# Under systemd, the package refuses to upgrade a host below the floor, and accepts one at the floor.
# shellcheck source=tests/lib.sh disable=SC2016,SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_container
need_release_package
cp "$release_package" "$tmp/upper/old.deb"
container_boot
exec > "$tmp/output"

level() { inside 'gov status --json' | grep -o '"feature_level":[0-9]*' | cut -d: -f2; }
level_is() { [ "$(level)" = "$1" ]; }
installed() { inside 'dpkg-query -W -f "\${Version}" govfs'; }
runs_installed() { inside 'cmp -s /proc/$(systemctl show -P MainPID '"$1"')/exe /usr/sbin/govfsd'; }
# start_other NAME PORT: a voter without a mount, in the same container
start_other() {
	inside "gov init -c /$1.conf --state /var/lib/$1 --name $1 --listen 127.0.0.1:$2 \
	    --members $members --cluster $cluster
	    systemd-run -q -u $1 govfsd -c /$1.conf --state /var/lib/$1 --no-mount"
}

# An absent host keeps a new cluster of the last release at level 1.
members=a=1f@127.0.0.1:7440,b=2f@127.0.0.1:7450,c=3f@127.0.0.1:7460
inside 'dpkg -i /old.deb'
cluster=$(inside "gov init --json --name a --listen 127.0.0.1:7440 --members $members" |
    sed -n 's/.*"cluster": *"\([0-9a-f]*\)".*/\1/p')
start_other b 7450
wait_for 10 inside 'echo kept > /gov/config/a'
old=$(installed)

like "$(inside 'dpkg -i /govfs.deb' 2>&1; echo "exit $?")" '*at feature level 1,*exit 1' \
    'below the floor, the upgrade is refused'
is "$(installed)" "$old" 'the old package stays'
is "$(inside 'dpkg --audit; dpkg --verify govfs')" '' 'and is intact'
ok 'its daemon still accepts writes' inside 'echo more >> /gov/config/a'

start_other c 7460
wait_for 10 level_is $(($(newest_level) - 1))
inside 'systemd-run -q -u holder flock /gov/locks/job sleep infinity'
wait_for 5 inside 'grep -q held /gov/.gov/locks/job'
ok 'at the floor, the upgrade is accepted' inside 'dpkg -i /govfs.deb'
ok 'the new daemon runs' runs_installed govfs
inside 'systemctl kill -s HUP --kill-whom=main b c'
ok 'the level rises with the last voter' wait_for 10 level_is "$(newest_level)"
is "$(inside 'cat /gov/config/a' | xargs)" 'kept more' 'the tree is whole'
nok 'the lock is still held' inside 'flock -n /gov/locks/job true'
ok 'a restart keeps the mount' inside '
	exec 3< /gov/config/a
	systemctl restart govfs
	grep -q kept <&3'
exec >&"$tap_out"
done_testing
