#!/usr/bin/env bash
# package.t: the Debian package on a minimal system, from installation to purge.
# shellcheck source=tests/lib.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_container
container_boot
exec > "$tmp/output"

# The maintainer's address is a placeholder in a reserved domain.
ok 'lintian has no warning' lintian --fail-on error,warning \
    --suppress-tags bogus-mail-host,bogus-mail-host-in-debian-changelog "$package" >&2
like "$(dpkg-deb -f "$package" Built-Using)" 'raft (= *)' 'the package declares its static libraft'
ok 'the package installs' inside 'dpkg -i /govfs.deb'
ok 'its programs run' inside 'gov --version; govfsd --version; govfsd --help'
for file in "$GOV_SRC"/README.md "$GOV_SRC"/docs/*.md; do
	name=${file#"$GOV_SRC"/}
	ok "it includes $name" inside "test -s /usr/share/doc/govfs/$name"
done
is "$(inside 'systemctl is-active govfs govfs-doors govfs-steps' | sort -u)" inactive \
    'no unit runs or fails before gov init'
ok 'gov init starts the daemon' inside 'gov init; systemctl is-active govfs'
ok 'the mount accepts writes' inside 'echo hello > /gov/config/a; grep -x hello /gov/config/a'
like "$(inside 'gov invite 2> /dev/null')" '*127.0.0.1:7440/*' 'the host can invite others'
like "$(inside 'gov health')" 'OK*' 'the host is healthy'

ok 'the optional units start' inside '
	printf "[doors]\nzookeeper = 127.0.0.1:2181\nzookeeper_auth = none\n" |
	    install -D -m 644 /dev/stdin /etc/govfs/govfs.conf
	systemctl -q enable --now govfs-{doors,steps} govfs-{backup,archive}.timer'
ok 'the package can be purged' inside 'dpkg -P govfs'
is "$(inside 'systemctl list-units --no-legend "govfs*"')" '' 'no unit is left running or failed'
is "$(inside '! grep -sh ^gov /proc/[0-9]*/comm')" '' 'no process is left'
is "$(inside 'find /etc /var/lib -name "gov*"; [ ! -e /gov ] || find /gov')" '' 'no file is left'

ok 'gov init starts a host with a configured state directory' inside '
	dpkg -i /govfs.deb
	printf "[host]\nstate = /srv/state\n" | install -D -m 644 /dev/stdin /etc/govfs/govfs.conf
	gov init 2>&1
	test -s /srv/state/identity
	touch /gov/config/a'
exec >&"$tap_out"
done_testing
