#!/usr/bin/env bash
# "Watch a local copy" of docs/services.md, as printed, with Traefik under systemd.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
. "$GOV_SRC/tests/deploy/traefik.sh"
need micromamba openssl
need_container
"$GOV_SRC/tests/frameworks/run" --prepare traefik > /dev/null || bail_out 'cannot download Traefik'
install -D "$debians/frameworks/traefik/env/bin/traefik" "$tmp/upper/usr/local/bin/traefik"
container_shared=$tmp/shared
mkdir "$container_shared"
container_boot
exec > "$tmp/output"

run_on() { inside "$2"; }
pid() { inside "systemctl show -P MainPID $1"; }
is_serving() { [ "$(inside "$(declare -f served); served 443")" = "$1 $1" ]; }
commit() {
	make_version "$container_shared/new" "$1" "$1" "$copy" &&
	    wait_for 9 inside 'gov apply /srv/new /gov/config/proxy'
}

inside 'dpkg -i /govfs.deb 2>&1; gov init --name a 2>&1; useradd --system traefik
    mkdir /gov/config/proxy'
block=0
for copy in '' /var/lib/proxy/current; do
	commit first
	follow services.md 'Watch a local copy' $((++block))
	follow services.md 'Watch a local copy' 3
	ok 'Traefik serves the first version' wait_for 9 is_serving first
	traefik=$(pid traefik)
	for fault in 'systemctl reload govfs' 'systemctl kill --kill-whom=main -s KILL govfs' \
	    'systemctl stop govfs; systemctl start govfs'; do
		inside "$fault"
		commit "v$((++version))"
		ok "and a change after: $fault" wait_for 9 is_serving "v$version"
	done
	is "$(pid traefik)" "$traefik" 'without a restart'
	ok 'gov sync --loaded waits for the copy' \
	    inside 'gov sync --loaded --timeout 1m /gov/config/proxy'
	omits 'inotify' 0 'no watcher is reported' inside 'gov health'
	container_stop RTMIN+4
	container_boot
	commit rebooted
	ok 'Traefik follows changes after a reboot' wait_for 9 is_serving rebooted
	nok 'S1: other users cannot read the copy' \
	    inside 'setpriv --reuid nobody --clear-groups --regid nogroup cat /var/lib/proxy/routes.yml 2>&1'
	inside 'systemctl stop traefik govfs-reload@proxy govfs-render@proxy; rm -r /var/lib/proxy'
done
exec >&"$tap_out"
done_testing
