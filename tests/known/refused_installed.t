#!/usr/bin/env bash
# A reloader installs files that its service cannot load.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/known/refused.sh"
roll_back() {
	quietly 'gov restore /gov/config/lb/haproxy.cfg'
	start_with_current
	ok 'the workaround: roll back, and start the service' serves 1
	loaded
}
starts() { quietly 'systemctl reset-failed; systemctl start haproxy' && echo starts || echo fails; }

ok 'the earlier recipe for one file works' \
    guide_run a "$(< "$GOV_SRC/tests/operating/haproxy_file_recipe.sh")"
refuse 2
quietly 'systemctl stop govfs-reload@haproxy; systemctl stop haproxy'
is "$(starts)" starts 'the workaround: stop the reloader first'
quietly 'systemctl start govfs-reload@haproxy'
reports 'reload failed'
quietly 'systemctl stop haproxy'
wait_for 9 has_found_stopped
known_fault 99 "$(starts)" fails starts 'a stopped service starts with the accepted file'
roll_back

follow services.md 'Reload HAProxy'
loaded
# The only host must make the commit, so its reloader is stopped in place of the host.
quietly 'systemctl stop govfs-reload@haproxy'
commit 2
reboot_with 1
known_fault 99 "$(outcome)" down up 'a bad commit during the downtime leaves the accepted files'
roll_back

refuse 2
reboot_with 9
wait_for 9 has_found_stopped
quietly 'ip address add 10.9.0.1/32 dev lo'
known_fault 99 "$(starts)" fails starts 'the service starts once its late address is there'
roll_back
done_testing
