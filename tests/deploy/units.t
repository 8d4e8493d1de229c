#!/usr/bin/env bash
# Every part of the package does its job inside the sandbox of its systemd unit.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need_container
cp "$GOV_SRC/tests/s3.py" "$tmp/upper"
container_boot
exec > "$tmp/output"

ok 'the package and a local object store start' inside '
	dpkg -i /govfs.deb
	mkdir -p /s3/buckets/gov /etc/govfs
	systemd-run -q -E AWS_ACCESS_KEY_ID=govfs-test -E AWS_SECRET_ACCESS_KEY=govfs-test-secret \
	    python3 /s3.py /s3'
wait_for 5 inside 'test -s /s3/port'
inside 'cat > /etc/govfs/govfs.conf' <<EOF
[host]
web = 444
[cluster]
session_ttl_ms = 30000
write_timeout_ms = 30000
[doors]
zookeeper = 181
zookeeper_auth = none
etcd = 379
etcd_auth = none
[archive]
url = s3://gov/units?endpoint=http://127.0.0.1:$(inside 'cat /s3/port')
credentials = /etc/govfs/s3
EOF
ok 'the units start' inside '
	(umask 077
	 printf "aws_%s = govfs-%s\n" access_key_id test secret_access_key test-secret \
	    > /etc/govfs/s3
	 openssl rand -hex 32 > /etc/govfs/archive.key)
	gov init 2>&1
	systemctl start govfs-doors'

etcd_put() {
	inside 'curl -fs 127.0.0.1:379/v3/kv/put -d @-' <<< '{"key": "L2s=", "value": "dg=="}'
}
ok 'the etcd gateway accepts a write' wait_for 5 etcd_put
is "$(inside 'gov cat --strict /gov/etcd/k')" v 'the key is a file'
ok 'the ZooKeeper gateway answers' \
    wait_for 5 inside 'exec 3<> /dev/tcp/127.0.0.1/181; echo ruok >&3; grep imok <&3'
inside 'pid=$(ss -Hltnp sport = 379 | grep -oP "pid=\K\d+"); kill -KILL $pid'
ok 'a killed gateway returns' wait_for 5 etcd_put
ok 'the HTTP API accepts a write' inside 'token=$(gov token create test 2> /dev/null)
	curl -fsS -H "Authorization: Bearer $token" -X PUT -d 8 127.0.0.1:444/api/v1/files/config/n'

ok 'R1: the nginx validator accepts a valid file' inside 'mkdir /gov/config/web
	gov attr /gov/config/web gov.check "nginx.conf: nginx"
	gov put /gov/config/web/nginx.conf <<< "events {} http { server { listen 80; } }"'
like "$(inside 'gov put /gov/config/web/nginx.conf <<< "wrong;" 2>&1')" '*unknown directive*' \
    'R1: and rejects an invalid file'

ok 'the backup unit succeeds' inside 'systemctl start govfs-backup; ls /var/backups/govfs/*'
ok 'A1: the archiver uploads' wait_for 10 inside 'ls /s3/buckets/gov/units/{head,tree/*}'
ok 'the verification unit succeeds' inside 'systemctl start govfs-archive'
is "$(inside 'ss -Htanp "sport = 444 or sport = 379 or sport = 181 or dport = $(< /s3/port)" |
	grep -oP "pid=\K\d+" | xargs -I{} grep -s ^Uid /proc/{}/status | cut -f2 | sort -u')" \
    65534 'only nobody has sockets for clients and for the object store'

inside "$(grep '^install -d -o www-data' "$GOV_SRC/docs/services.md")"
ok 'after the documented step, a service registers and takes a lock' inside '
	runuser -u www-data -- \
	    /usr/share/doc/govfs/examples/register-by-descriptor web a:80 address \
	    gov lock /gov/locks/web/job -- grep address /gov/status/web/a:80'
ok 'the daemon reloads' inside 'systemctl reload govfs'
ok 'the gateway still works' wait_for 5 etcd_put
ok 'the host is healthy' wait_for 10 inside 'gov health'

run_on() { inside "$2"; }
placeholders=([localhost:8080/health]=127.0.0.1:379/health)
inside 'gov ttl /gov/status/web 10s'
follow services.md 'Register with a heartbeat' 2
is_registered() { inside 'grep -x "10.0.0.1:8080 weight=5" /gov/status/web/a:8080'; }
ok 'the probe unit registers its service' wait_for 5 is_registered
inside 'systemctl stop govfs-probe@web; rm /gov/status/web/a:8080
	systemctl stop govfs; systemctl start govfs-probe@web'
nok 'its start does not start a stopped govfsd' inside 'systemctl is-active govfs'
inside 'systemctl start govfs'
ok 'it registers again once govfsd runs' wait_for 5 is_registered
exec >&"$tap_out"
done_testing
