#!/usr/bin/env bash
# Reloaders while their host boots, under systemd.  Host b runs nginx; no reloader has that name.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need jq
need_container
. "$GOV_SRC/tests/deploy/machines.sh"
exec > "$tmp/output"

put() { run_on b "install -D -m 644 /dev/stdin $1"; }
# hold UNIT: its start waits for the file /run/UNIT.go
hold() {
	put "/etc/systemd/system/$1.service.d/hold.conf" <<- END
	[Service]
	TimeoutStartSec=infinity
	ExecStartPre=/bin/sh -c 'until test -e /run/$1.go; do sleep 0.2; done'
	END
}
has_logged() { run_on b "journalctl -q -u $1" | matching "$2" | grep .; }
serves() { [ "$(run_on b "curl -s 127.0.0.1:$1")" = "$2" ]; }
reloader_is() {
	[ "$(run_on a 'gov sync --loaded --timeout 1ms --json /gov/config/web' |
	    jq -r '.reloaders[].state')" = "$1" ]
}
reboot_b() { machine b container_stop RTMIN+4 && boot b; }

for name in a b; do
	boot $name
	run_on $name 'dpkg -i govfs.deb 2>&1'
done
run_on a "gov init --name a --listen ${addresses[a]}:7440 2>&1"
run_on b "gov join --name b $(run_on a 'gov invite --role observer') 2>&1"
put /gov/config/web/site.conf <<< 'server { listen 127.0.0.1:81; return 200 old; }'
put /etc/nginx/sites-available/default <<< 'include /gov/config/web/*.conf;'
put /etc/govfs/reload/site.conf <<< $'PATHS=/gov/config/web\nCOMMAND=govfs-reload-service nginx'
run_on b 'systemctl -q enable --now nginx govfs-reload@site 2>&1'
wait_for 9 reloader_is loaded

# From here on, the test acts during the boot.
container_has_booted() {
	container_init=$(pgrep -x -P "$container_job" systemd) &&
	    inside 'systemctl is-active basic.target'
}

# ---- A canary reboots during a rollout ----
run_on a 'sed s/old/new/ /gov/config/web/site.conf > new
    gov rollout --rings host=b,all --manual --detach /gov/config/web/site.conf new'
hold nginx
reboot_b
ok 'the reloader runs before its service' wait_for 9 has_logged govfs-reload@site 'not started yet'
ok 'and reports no failure' wait_for 9 reloader_is pending
run_on b 'touch /run/nginx.go; rm /etc/systemd/system/nginx.service.d/hold.conf'
ok 'until the service has loaded the files' wait_for 9 reloader_is loaded
ok 'the rollout has survived the reboot' run_on a 'gov rollout --finish /gov/config/web'
ok 'nginx serves it' serves 81 new
run_on b 'systemctl stop nginx 2>&1; systemctl restart govfs-reload@site'
ok 'after the boot, a stopped service is a failure' wait_for 9 reloader_is failed

# ---- The first boot with a partition, and two outputs that need each other ----
run_on a 'systemctl start govfs-partitions; gov partition create team --hosts host=a,web 2>&1
    echo "map 1 \$one { default one; } map 1 \$both { default \$one\$two; }" > /gov/team/config/one
    echo "map 1 \$two { default two; } server { listen 127.0.0.1:82; return 200 \$both; }" \
        > /gov/team/config/two'
for name in one two; do
	put /etc/govfs/reload/$name.conf <<- END
	PATHS=/gov/team/config
	RENDER=cat /gov/team/config/$name
	OUTPUT=/etc/nginx/conf.d/$name.conf
	COMMAND=govfs-reload-service nginx
	TIMEOUT=5m
	END
	printf '[Unit]\n%s=govfs-render@%s.service\n' Wants $name After $name |
	    put /etc/systemd/system/nginx.service.d/$name.conf
done
hold govfs-partitions
run_on b 'sed -i "s/^\[host\]/&\nlabels = web/" /etc/govfs/govfs.conf
    systemctl -q enable govfs-partitions govfs-reload@{one,two}'
reboot_b
ok 'the first rendering waits for the partition' wait_for 9 has_logged govfs-render@one waiting
for unit in systemd-user-sessions remote-fs.target govfs-reload@site; do
	ok "$unit does not" wait_for 9 run_on b "systemctl is-active $unit"
done
run_on b 'touch /run/govfs-partitions.go'
ok 'nginx starts with both outputs' wait_for 12 serves 82 onetwo
is "$(run_on b 'systemctl is-system-running --wait')" running 'no unit has failed'

# ---- No quorum ----
run_on a 'systemctl stop govfs-partitions govfs@team govfs'
run_on b 'rm /etc/systemd/system/govfs-partitions.service.d/hold.conf'
reboot_b
ok 'the host boots without a quorum' wait_for 18 serves 82 onetwo
exec >&"$tap_out"
done_testing
