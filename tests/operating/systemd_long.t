#!/usr/bin/env bash
# The package with systemd as PID 1: upgrades, reload, restart, crash and reboot.
# The application's units are taken from docs/services.md.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_container
need_release_package
cp "$release_package" "$tmp/upper/old.deb"
container_boot
exec > "$tmp/output"

optional='govfs-doors govfs-steps govfs-backup.timer govfs-archive.timer'
put() { inside "install -D -m ${2:-644} /dev/stdin $1"; }
main_pid() { inside "systemctl show -P MainPID $1"; }
all_active() { [ "$(inside "systemctl is-active $*" | sort -u)" = active ]; }
runs_installed() { inside "test /proc/$(main_pid "$1")/exe -ef $2"; }
lock_is_held() { inside 'flock -n -E 9 /gov/locks/held true'; [ $? = 9 ]; }
has_applied() { inside "grep -x VALUE=$1 /run/applied"; }
path_unit_fires() {
	wait_for 5 inside '[ "$(systemctl show -P SubState app-config.path)" = waiting ]
	    [ -z "$(systemctl list-jobs --no-legend)" ]' &&
	    inside "echo VALUE=$1 > /gov/config/app/env" && wait_for 5 has_applied "$1"
}

# ---- upgrades ----

put /etc/govfs/govfs.conf <<'EOF'
[cluster]
session_ttl_ms = 30000
write_timeout_ms = 30000
[doors]
zookeeper = 127.0.0.1:2181
zookeeper_auth = none
EOF
ok 'the previous release runs' inside "dpkg -i /old.deb; gov init 2>&1
	systemctl -q enable --now $optional
	systemd-run -q -u holder flock /gov/locks/held sleep infinity"
wait_for 5 lock_is_held
daemon=$(main_pid govfs)
inside 'sed -i /^zookeeper_auth/d /etc/govfs/govfs.conf'
like "$(inside 'dpkg -i /govfs.deb' 2>&1; echo "exit $?")" '*set zookeeper_auth*exit 1' \
    'the package refuses an upgrade that would stop a gateway'
ok 'the old gateway still runs' inside 'systemctl -q is-active govfs-doors'
ok 'from its installed program' runs_installed govfs-doors /usr/sbin/govfs-doors
inside 'echo "zookeeper_auth = none" >> /etc/govfs/govfs.conf'
ok 'the package upgrades' inside 'dpkg -i /govfs.deb'
ok 'the new daemon runs' runs_installed govfs /usr/sbin/govfsd
is "$(main_pid govfs)" "$daemon" 'the daemon was replaced in place'
ok 'a lock survives the upgrade' lock_is_held
ok 'the gateway, step runner and timers are active' all_active "$optional"
ok 'the new gateway runs' runs_installed govfs-doors /usr/sbin/govfs-doors
ok 'the gateway accepts clients' wait_for 5 inside ': < /dev/tcp/127.0.0.1/2181'
like "$(inside 'unshare -m sh -c "umount -l /gov; lsattr -dl /gov"')" '*Immutable*' \
    'the upgrade protects the directory below the mount'

put /etc/govfs/steps/upgrade 755 <<< $'#!/bin/sh\necho run >> /run/upgrades; dpkg -i /govfs.deb'
inside 'systemctl -q disable --now govfs-archive.timer'
ok 'gov step can run an upgrade' inside 'gov step upgrade --hosts all -- upgrade'
ok 'the step runner restarts afterwards' wait_for 5 runs_installed govfs-steps /usr/bin/gov
is "$(inside 'cat /run/upgrades; dpkg --audit')" run 'dpkg ran once, to completion'
nok 'a disabled unit stays stopped' all_active govfs-archive.timer

# ---- failures are reported ----

inside 'echo "no such = key" >> /etc/govfs/govfs.conf'
exits 1 'reload fails on an invalid configuration' inside 'systemctl reload govfs 2>&1'
like "$(inside 'dpkg -i /govfs.deb 2>&1')" '*installed but not running*' 'an upgrade warns about it'
ok 'reload succeeds after the fix' inside 'sed -i \$d /etc/govfs/govfs.conf; systemctl reload govfs'

inside 'systemctl stop govfs-backup{.timer,}; rm -rf /var/backups/govfs; touch /var/backups/govfs'
exits 1 'a backup fails' inside 'systemctl start govfs-backup 2>&1'
ok 'health reports it' wait_for 5 inside 'gov health --json | grep backup-failed'
ok 'the next backup succeeds' inside 'rm /var/backups/govfs; systemctl start govfs-backup'
ok 'the alarm clears' wait_for 5 inside 'gov health'

# ---- restarts ----

for unit in app.service app-config.path app-config.service; do
	sed -n "\|^# /etc/systemd/system/$unit|,/^\`/{/^\`/!p}" "$GOV_SRC/docs/services.md" |
	    put "/etc/systemd/system/$unit"
done
put /usr/local/bin/app 755 <<< $'#!/bin/sh\nexec sleep infinity'
put /usr/local/bin/apply-app-config 755 <<< $'#!/bin/sh\ncp /gov/config/app/env /run/applied'
put /gov/config/app/env <<< VALUE=first
inside 'systemctl -q enable --now app app-config.path app-config.service'
ok 'govfs and an ordered application restart together' inside 'systemctl restart govfs app'
ok 'a lock survives the restart' lock_is_held
ok 'the guard exits' wait_for 5 inside '! grep -sx govfs-guard /proc/[0-9]*/comm'
ok 'the path unit fires after a restart' path_unit_fires restarted

# Before= makes the race certain: systemd reads the file between the two daemons.
put /etc/systemd/system/unordered.service <<'EOF'
[Unit]
Before=govfs.service
[Service]
EnvironmentFile=/gov/config/app/env
ExecStart=/usr/local/bin/app
EOF
inside 'systemctl start unordered'
exits 1 'a read by systemd during a restart fails instead of deadlocking' \
    inside 'systemctl restart govfs unordered 2>&1'
ok 'the journal names the fix' wait_for 5 inside 'journalctl | grep After=govfs.service'
ok 'the mount returns' wait_for 5 inside 'touch /gov/config/probe'
ok 'the path unit fires on the new mount' path_unit_fires remounted

inside "rm /run/applied; kill -KILL $(main_pid govfs)"
ok 'the configuration is applied again after a crash' wait_for 5 has_applied remounted
ok 'the path unit fires after a crash' path_unit_fires crashed

inside 'systemctl stop govfs'
exits 1 'a deploy fails while the daemon is stopped' \
    inside 'install -D /etc/passwd /gov/config/app/env 2>&1'
ok 'the stop leaves no process behind' \
    wait_for 5 inside '! grep -s . /sys/fs/cgroup/system.slice/govfs.service/cgroup.procs'

# ---- reboot, with the documented restrictions and a daemon that starts late ----

put /etc/systemd/system/govfs.service.d/test.conf <<'EOF'
[Service]
ExecStartPre=/bin/sleep 2
CapabilityBoundingSet=
CapabilityBoundingSet=CAP_SYS_ADMIN CAP_SYS_PTRACE CAP_DAC_READ_SEARCH
CapabilityBoundingSet=CAP_SETUID CAP_SETGID CAP_KILL CAP_LINUX_IMMUTABLE
EOF
inside 'systemctl -q enable nginx 2>&1; systemctl start govfs'
put /gov/config/sites/a.conf <<< 'server { listen 127.0.0.1:81; return 200 "from govfs"; }'
put /etc/nginx/sites-available/default <<< 'include /gov/config/sites/*.conf;'
container_stop RTMIN+4
container_boot
is "$(inside 'curl -s http://127.0.0.1:81/')" 'from govfs' 'nginx finds its sites after a reboot'
ok 'the application and the gateway run' all_active app govfs-doors govfs-steps
ok 'the path unit fires after a reboot' path_unit_fires rebooted
exits 1 'there is no ordering cycle' inside 'journalctl | grep "ordering cycle"'

# shellcheck source=tests/guide.sh
. "$GOV_SRC/tests/guide.sh"
run_on() { inside "set -e; $2"; }
ok 'the earlier nginx recipe runs' \
    guide_run a "$(< "$GOV_SRC/tests/operating/nginx_include_recipe.sh")"
follow services.md 'Reload nginx' 2
ok 'the reloader unit reloads nginx' wait_for 5 inside 'curl -s 127.0.0.1:8000 | grep hello'

put /etc/govfs/checks/good 755 <<< $'#!/bin/sh\ngrep -qx good "$1"'
inside 'mkdir /gov/config/checked; setfattr -n gov.check -v good /gov/config/checked'
ok 'a validator accepts a file with those capabilities' \
    inside 'echo good | gov put /gov/config/checked/file'
nok 'and rejects an invalid file' inside 'echo bad | gov put /gov/config/checked/file 2>&1'
done_testing
