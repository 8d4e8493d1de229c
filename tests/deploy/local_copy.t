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
has_retried() { [ "$(inside 'systemctl show -P NRestarts traefik')" -ge "$1" ]; }
remove_copy() {
	inside 'systemctl stop traefik govfs-reload@proxy govfs-render@proxy; systemctl reset-failed
	    rm -r /var/lib/proxy /gov/config/proxy/*'
}

# The other remedy of services.md: Traefik watches the mount, and restarts with govfsd.
run_on_mount() {
	remove_copy
	copy='' commit mounted
	inside 'cd /etc/systemd/system; mkdir -p traefik.service.d
	    sed -i -E "/^(Wants|After)=/d; s,/var/lib/proxy,/gov/config/proxy," traefik.service
	    printf "%s\n" "[Unit]" {Wants,After,PartOf}=govfs.service > traefik.service.d/govfs.conf
	    systemctl daemon-reload; systemctl start traefik'
}

inside 'dpkg -i /govfs.deb 2>&1; gov init --name a 2>&1; useradd --system traefik
    mkdir /gov/config/proxy'
block=0
for copy in '' /var/lib/proxy/current; do
	follow services.md 'Watch a local copy' $((++block))
	nok "Traefik's start fails before routes.yml exists" inside "exec 2>&1; $(
	    guide_blocks services.md | awk -F '\t' '$1 == "Watch a local copy" && $2 == 3' | cut -f 4-)"
	ok "and is retried beyond systemd's start limit" wait_for 9 has_retried 6
	commit first
	ok 'Traefik serves the first commit' wait_for 9 is_serving first

	run_on_mount
	ok 'Traefik runs on the mount, with PartOf=' wait_for 9 is_serving mounted
	commit switched
	follow services.md 'Watch a local copy' $block
	follow services.md 'Watch a local copy' 3
	ok 'the recipe switches it to the copy' \
	    inside "grep -qa filename=/var/lib/proxy /proc/$(pid traefik)/cmdline"
	ok 'which it serves' wait_for 9 is_serving switched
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
	remove_copy
done
exec >&"$tap_out"
done_testing
