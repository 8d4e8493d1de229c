#!/usr/bin/env bash
# A mistake in an instance's file does not put that instance into service.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need curl jq
patient_up 1
nacos_up
shop=$(host 1)/nacos/naming/public/DEFAULT_GROUP/shop
lists() {
	[ "$(v1 1 'ns/instance/list?serviceName=shop' | jq -r '.hosts[].port' | sort | xargs)" = "$1" ]
}
mkdir -p "$shop"
echo '{"enabled": false,}' | gov put "$shop/10.0.0.1:1@DEFAULT"
touch "$shop/10.0.0.1:2@DEFAULT"
ok "an empty file is listed, and an invalid one is not" wait_for 5 lists 2
ok "the gateway logs the mistake" grep -rqs 'is not listed until you correct' "$DIR"/1/*log
echo '{"weight": 2}' | gov put "$shop/10.0.0.1:1@DEFAULT"
ok "a corrected instance is listed" wait_for 5 lists '1 2'

n=10
for content in '{"enabled": "false"}' '{"enable": false}' '{"healthy": "false"}' '{"weight": -1}' \
    '{"weight": 1,}' '[]' '{"metadata": 1}' '{"weight": "2.5", "metadata": {"zone": "a"}}'; do
	echo "$content" | gov put "$shop/10.0.0.1:$n@DEFAULT"
	n=$((n + 1))
done
touch "$shop/no-port"
services() { gov services --mount "$(host 1)" nacos:public/DEFAULT_GROUP/shop "$@"; }
ok "the gateway skips invalid and disabled instances" wait_for 5 lists '1 12 17 2'
is "$(services --format addresses | cut -d : -f 2 | sort | xargs)" '1 17 2' \
    "the formats skip the same, and the unhealthy one"
is "$(services --json | jq -r 'select(.state != "up") | .cause // .state' | uniq | xargs)" \
    'disabled unhealthy invalid-content invalid-name' "and the listing says why"
is "$(services --format nginx --label zone=a)" 'server 10.0.0.1:17 weight=3;' \
    "metadata are labels"
echo '{"metadata": {"zone": "b", "key": "a\u0000b"}}' | gov put "$shop/10.0.0.1:18@DEFAULT"
is "$(services --format addresses --label zone=b)" 10.0.0.1:18 "a NUL in them fails no listing"
done_testing
