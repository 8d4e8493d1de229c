# refused.sh: a host with systemd, whose HAProxy can load only a file that names the host's address.
# Source it after lib.sh.  Version N of the file binds 10.9.0.N; the host starts with version 1.
# shellcheck shell=bash disable=SC2154
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need_container

run_on() { inside "$2"; }
quietly() { inside "$1" &>> "$tmp/output"; }
put() { printf '%s\n' "${@:2}" | inside "install -D -m 644 /dev/stdin $1"; } # FILE LINE...
unit() { put "/etc/systemd/system/$1" "${@:2}"; }
enable_unit() { unit "$@" '[Install]' WantedBy=multi-user.target && quietly "systemctl enable $1"; }
commit() {
	printf '%s\n' 'frontend web' 'mode http' 'timeout client 5s' "bind 10.9.0.$1:81" \
	    'http-request return status 200' | quietly 'gov put /gov/config/lb/haproxy.cfg'
}
serves() { wait_for 9 quietly "curl -sf 10.9.0.$1:81"; }
loaded() { quietly 'gov sync --loaded --timeout 100s /gov/config/lb'; }
reports() {
	wait_for 9 quietly "gov sync --loaded --timeout 1ms /gov/config/lb 2>&1 | grep '$1'"
}
refuse() { loaded && commit "$1" && reports 'reload failed'; }
address() {
	enable_unit address.service '[Unit]' 'Before=govfs.service haproxy.service' \
	    '[Service]' Type=oneshot "ExecStart=ip address add 10.9.0.$1/32 dev lo"
}
reboot_with() { address "$1" && container_stop RTMIN+4 && container_boot; }
# The log shows the current run only; the report can be that of an earlier one.
has_found_stopped() {
	quietly "run=\$(systemctl show --value -p InvocationID govfs-reload@haproxy)
	    journalctl _SYSTEMD_INVOCATION_ID=\$run | grep 'service is stopped'"
}
has_settled() { quietly 'gov sync --loaded --timeout 1ms /gov/config/lb' || has_found_stopped; }
# outcome [UNIT]: waits until the unit runs, or the reloader has found its service stopped.
outcome() {
	wait_for 9 has_settled
	wait_for 9 inside "case \$(systemctl is-active ${1:-haproxy}) in
	    active) echo up ;; failed | inactive) echo down ;; *) false ;; esac"
}
start_with_current() { follow services.md 'Start a service with the current files'; }

container_boot
# On a busy machine, five starts take longer than the default interval.
unit haproxy.service.d/limit.conf '[Unit]' StartLimitIntervalSec=120
address 1
quietly 'dpkg -i /govfs.deb; gov init --name a; mkdir /gov/config/lb; systemctl start address'
commit 1
quietly 'cp /gov/config/lb/haproxy.cfg /etc/haproxy; systemctl enable --now haproxy'
