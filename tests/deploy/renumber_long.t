#!/usr/bin/env bash
# A reboot brings the address for which HAProxy has refused its new configuration.  Under systemd.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_container
exec > "$tmp/output"

put() { inside "install -D -m 644 /dev/stdin $1"; }
site() { # ADDRESS
	printf '%s\n' 'frontend web' 'mode http' 'timeout client 5s' "bind $1:81" \
	    "http-request return content-type text/plain string $1" |
	    inside 'gov put /gov/config/lb/haproxy.cfg'
}
serves() { [ "$(inside "curl -s $1:81")" = "$1" ]; }
reports() { inside "gov sync --loaded --timeout 1ms /gov/config/lb 2>&1 | grep '$1'"; }
refuse() { site "$1" && wait_for 9 reports 'reload failed'; }
boots_with() { # ADDRESS
	put /etc/systemd/system/address.service <<- END
	[Unit]
	Before=govfs-render@haproxy.service haproxy.service
	[Service]
	Type=oneshot
	RemainAfterExit=yes
	ExecStart=ip address add $1/32 dev lo
	END
}
reboot_with() { boots_with "$1" && container_stop RTMIN+4 && container_boot; }

container_boot
inside 'dpkg -i /govfs.deb 2>&1; gov init --name a --listen 127.0.0.1:7440 2>&1
    mkdir /gov/config/lb'
boots_with 10.9.0.1
site 10.9.0.1
put /etc/govfs/reload/haproxy.conf << 'END'
PATHS=/gov/config/lb
RENDER='cat /gov/config/lb/haproxy.cfg'
OUTPUT=/etc/haproxy/haproxy.cfg
COMMAND='govfs-reload-service haproxy'
END
put /etc/systemd/system/haproxy.service.d/govfs.conf << 'END'
[Unit]
Wants=govfs-render@haproxy.service address.service
After=govfs-render@haproxy.service
END
inside 'systemctl daemon-reload; systemctl -q enable --now haproxy govfs-reload@haproxy'
wait_for 9 serves 10.9.0.1

refuse 10.9.0.2
reboot_with 10.9.0.2
ok 'if only the refused version can start, the service comes up with it' wait_for 9 serves 10.9.0.2
ok 'after a start with the accepted version' inside 'journalctl -q -u haproxy | grep 10.9.0.1:81'

refuse 10.9.0.3
reboot_with 10.9.0.2
ok 'if the accepted version can start, the service keeps it' wait_for 9 serves 10.9.0.2
wait_for 9 reports 'reload failed'

# This stop leaves the unit failed, like a start that has failed.
put /run/systemd/system/haproxy.service.d/stop.conf <<< $'[Service]\nExecStopPost=false'
inside 'systemctl daemon-reload; systemctl stop haproxy; ip address add 10.9.0.3/32 dev lo
    systemctl restart govfs-reload@haproxy'
wait_for 9 reports 'service is stopped'
ok 'a stopped service gets the refused version' inside 'grep 10.9.0.3 /etc/haproxy/haproxy.cfg'
is "$(inside 'systemctl show -P ActiveState haproxy')" failed 'and is not started'

# Without govfs-render@, as in the guide.  The boot cannot end before HAProxy serves, and systemd
# never gives up.
put /etc/systemd/system/haproxy.service.d/govfs.conf << 'END'
[Unit]
Wants=address.service
StartLimitIntervalSec=0
END
enable_unit() { # NAME LINE...
	printf '%s\n' "${@:2}" '[Install]' WantedBy=multi-user.target |
	    put "/etc/systemd/system/$1.service" && inside "systemctl -q enable $1"
}
enable_unit client '[Service]' Type=oneshot \
    "ExecStart=sh -c 'until curl -s 10.9.0.4:81; do sleep 1; done'"
inside 'rm /run/systemd/system/haproxy.service.d/stop.conf; systemctl daemon-reload
    systemctl start haproxy'
wait_for 9 inside 'gov sync --loaded --timeout 1ms /gov/config/lb'
refuse 10.9.0.4
reboot_with 10.9.0.4
ok 'a service without that dependency comes up too, during the boot' serves 10.9.0.4

# Other dependants: a job that fails, and a service that exits as after SIGTERM.
wants=('[Unit]' Wants=govfs-render@haproxy.service '[Service]')
enable_unit job "${wants[@]}" Type=oneshot "ExecStart=sh -c 'echo job >> /run/ran; exit 1'"
enable_unit side "${wants[@]}" "ExecStart=sh -c 'echo side >> /run/ran; exit 143'"
inside 'systemctl -q disable client'
refuse 10.9.0.5
reboot_with 10.9.0.5
wait_for 9 serves 10.9.0.5
is "$(inside 'sort /run/ran | xargs')" 'job side' 'a failed job and a stopped service run only once'

# The reloader retries during a slow shutdown, while a dependant has failed.
enable_unit side "${wants[@]}" ExecStart=false
enable_unit drain '[Unit]' After=govfs-reload@haproxy.service Before=haproxy.service '[Service]' \
    Type=oneshot RemainAfterExit=yes ExecStart=true 'ExecStop=sleep 5'
inside 'systemctl daemon-reload; systemctl start drain; systemctl restart side'
refuse 10.9.0.6
reboot_with 10.9.0.5
ok 'a shutdown keeps the accepted version' wait_for 9 serves 10.9.0.5
exec >&"$tap_out"
done_testing
