#!/usr/bin/env bash
# gov services lists the registrations of ZooKeeper, etcd and Nacos clients.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/keyspace.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need etcdctl jq python3
patient_up 1
printf '[doors]\nservices = zk/proxies, /etcd/apps/, etcd/apps/web\n' >> "$DIR/1/govfs.conf"
cluster restart 1
etcd_up
gateway_up
services() { gov services --state "$(state 1)" "$@"; }
instances() {
	services --all --json | jq -r '[.service, .name, .state, .cause // empty] | join(" ")'
}

client "c.create('/proxies', b'', 0); c.create('/proxies/settings', b'x', 0)
c.create('/proxies/p1', b'up', EPHEMERAL); c.create('/elsewhere', b'x', EPHEMERAL)"
lease=$(grant 600)
put --lease "$lease" /apps/web/a 1
put --lease "$lease" /other/b 1
put /apps/web/settings 1
service=$(host 1)/nacos/naming/public/G/shop
mkdir -p "$service"
echo '{"healthy":false}' > "$service/a:1@DEFAULT"
touch "$service/b:1@DEFAULT" "$service/b:1@DEFAULT%update"
is "$(instances)" "etcd:apps/web a up
nacos:public/G/shop a:1@DEFAULT lost unhealthy
nacos:public/G/shop b:1@DEFAULT up
zk:proxies p1 up" "only leased keys below the configured paths are instances"
is "$(services --up nacos:public/G/shop)" b:1@DEFAULT "an unhealthy instance is not up"
echo '{"enabled": false,}' > "$service/c:1@DEFAULT"
is "$(services --up nacos:public/G/shop)" b:1@DEFAULT "nor is a disabled one with a stray comma"
refused "other paths are no services" 'no such service' services etcd:other
refused "such an instance cannot be disabled" 'cannot be disabled' \
    services etcd:apps/web --disable a

put --lease "$(grant 2)" /apps/web/a 1
has_expired() { instances | grep -qx 'etcd:apps/web a lost expired'; }
ok "an instance whose lease expires is lost" wait_for 10 has_expired
done_testing
