#!/usr/bin/env bash
# After a reboot, a service can start only with the files that it has refused before.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/known/refused.sh"
recovers() { # VERSION
	start_with_current
	ok 'the workaround: start the service' serves "$1"
}
# runs_as SCRIPT: a simple service without restarts, in which "$@" is HAProxy.
runs_as() {
	put /usr/local/bin/wrapper "$1"
	unit haproxy.service.d/wrapper.conf '[Service]' Type=simple Restart=no ExecStart= \
	    'ExecStart=sh /usr/local/bin/wrapper haproxy -W -db -f $CONFIG -p $PIDFILE $EXTRAOPTS' \
	    KillMode=control-group
}

ok 'the earlier recipe for one file works' \
    guide_run a "$(< "$GOV_SRC/tests/operating/haproxy_file_recipe.sh")"
refuse 2
quietly 'systemctl disable govfs-reload@haproxy'
reboot_with 2
wait_for 9 quietly 'systemctl is-failed haproxy'
quietly 'systemctl start govfs-reload@haproxy'
known_fault 99 "$(outcome)" down up \
    "the service comes up if the boot ends before the reloader's first attempt"
recovers 2

# No reloader has replaced the accepted file, which govfs-render@ would keep.
refuse 8
reboot_with 8
wait_for 9 quietly 'systemctl is-failed haproxy'
ok 'the accepted file is still installed' quietly 'grep 10.9.0.2 /etc/haproxy/haproxy.cfg'
recovers 8

follow services.md 'Reload HAProxy'
enable_unit vip.service '[Unit]' {Requires,After}=haproxy.service '[Service]' 'ExecStart=sleep 999'
refuse 3
reboot_with 3
serves 3
known_fault 99 "$(outcome vip)" down up 'a unit that requires the service comes up too'
ok 'the workaround: start that unit' quietly 'systemctl start vip'

# stop_after_failed_boot VERSION COMMAND
stop_after_failed_boot() {
	refuse "$1"
	reboot_with "$1"
	wait_for 9 quietly 'systemctl is-failed haproxy'
	quietly "$2; systemctl start govfs-reload@haproxy"
}
quietly 'systemctl disable vip govfs-reload@haproxy'
stop_after_failed_boot 4 'systemctl stop haproxy'
poll_for 6 quietly 'systemctl is-active haproxy'
known_fault 99 "$(outcome)" up down 'a unit that the operator has stopped stays stopped'
stop_after_failed_boot 5 'systemctl stop haproxy; systemctl reset-failed haproxy'
is "$(outcome)" down 'the workaround: also reset the failure'
quietly 'systemctl enable govfs-reload@haproxy'
recovers 5

# The reloader starts after the failure, so that only the exit status decides.
refuse 6
runs_as '"$@" || exit 255'
unit govfs-reload@.service.d/late.conf '[Service]' \
    "ExecStartPre=sh -c 'until test -e /run/failed; do sleep 0.1; done'"
unit haproxy.service.d/mark.conf '[Service]' 'ExecStopPost=touch /run/failed'
reboot_with 6
known_fault 99 "$(outcome)" down up \
    'a service that fails with status 255 comes up'
recovers 6
quietly 'rm -r /etc/systemd/system/govfs-reload@.service.d'

refuse 7
runs_as '"$@" && exit; until test -e /run/fail; do sleep 0.1; done; exit 1'
reboot_with 7
wait_for 9 quietly 'grep 10.9.0.7 /var/lib/lb/gov/haproxy.cfg'
wait_for 9 has_found_stopped
quietly 'touch /run/fail'
wait_for 9 quietly 'test -e /run/failed'
known_fault 99 "$(outcome)" down up \
    'a service that fails after the boot has ended comes up'
recovers 7
done_testing
