#!/usr/bin/env bash
# Under systemd, the package refuses to upgrade a host below the floor, and accepts one at the floor.
# shellcheck source=tests/lib.sh disable=SC2016,SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/upgrades.sh"
need zstd
need_container
need_release_package
cp "$release_package" "$tmp/upper/old.deb"
# Two voters of 0.10.0.  While only one runs, no release can raise their level.
tar -C "$tmp/upper" --zstd -xmf "$GOV_SRC/tests/compat/stored/10.f4b426ec.tar.zst" ./c
container_boot
exec > "$tmp/output"

level() { inside 'gov status --json' | grep -o '"feature_level":[0-9]*' | cut -d: -f2; }
level_is() { [ "$(level)" = "$1" ]; }
installed() { inside 'dpkg-query -W -f "\${Version}" govfs'; }
runs_installed() { inside 'cmp -s /proc/$(systemctl show -P MainPID '"$1"')/exe /usr/sbin/govfsd'; }

inside 'dpkg -i /old.deb
	install -D -m 644 /c/1/govfs.conf /etc/govfs/govfs.conf
	mkdir -p /var/lib/govfs
	cp -aT /c/1/state /var/lib/govfs
	systemctl -q enable --now --no-block govfs'
wait_for 10 level_is 17
old=$(installed)

like "$(inside 'dpkg -i /govfs.deb' 2>&1; echo "exit $?")" '*at feature level 17,*exit 1' \
    'below the floor, the upgrade is refused'
is "$(installed)" "$old" 'the old package stays'
is "$(inside 'dpkg --audit; dpkg --verify govfs')" '' 'and is intact'
ok 'its daemon still answers' level_is 17

inside 'systemd-run -q -u other govfsd -c /c/2/govfs.conf --state /c/2/state --no-mount'
wait_for 10 level_is $(($(newest_level) - 1))
wait_for 10 inside 'echo kept > /gov/config/a'
inside 'systemd-run -q -u holder flock /gov/locks/job sleep infinity'
wait_for 5 inside 'grep -q held /gov/.gov/locks/job'
ok 'at the floor, the upgrade is accepted' inside 'dpkg -i /govfs.deb'
ok 'the new daemon runs' runs_installed govfs
inside 'systemctl kill -s HUP --kill-whom=main other'
ok 'the level rises with the last voter' wait_for 10 level_is "$(newest_level)"
is "$(inside 'cat /gov/config/a /gov/config/last' | xargs)" 'kept last' 'the tree is whole'
nok 'the lock is still held' inside 'flock -n /gov/locks/job true'
ok 'a restart keeps the mount' inside '
	exec 3< /gov/config/a
	systemctl restart govfs
	grep -q kept <&3'
exec >&"$tap_out"
done_testing
