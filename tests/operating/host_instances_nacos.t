#!/usr/bin/env bash
# gov services --disable --host judges a Nacos instance by its address, and not by its gateway.
# shellcheck disable=SC2317
if [ -z "${OWN_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
	OWN_NETWORK=1 exec unshare --net "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need curl ip jq
[ -n "${OWN_NETWORK:-}" ] || skip_all 'cannot create a network namespace'
ip link set lo up && ip address add 10.7.7.1/32 dev lo && ip address add 10.7.7.2/32 dev lo
# h1 and h3 share an address.
CLUSTER_ADDRESSES='10.7.7.1 10.7.7.2 10.7.7.1' patient_up 3
nacos_up
link=$(cluster web 1) && cluster ready
export GOV_STATE=$DIR/1/state no_proxy='*'
shop=nacos:public/DEFAULT_GROUP/shop

register() { # GATEWAY IP PORT
	quiet v1 "$1" ns/instance -f -d "serviceName=shop&ip=$2&port=$3&ephemeral=false"
}
# The ports of the instances that a gateway gives to its clients.
lists() {
	[ "$(v1 1 'ns/instance/list?serviceName=shop' | jq '.hosts[].port' | sort -n | xargs)" = "$1" ]
}
flag() { gov services "--$1" --host "${@:2}" &> "$tmp/said"; }
said() { like "$(< "$tmp/said")" "$@"; }

register 2 10.7.7.2 1
register 2 127.0.0.1 2
register 2 ::1 3
register 1 10.7.7.2 4
register 2 10.9.0.1 5
register 1 127.0.0.1 6
register 1 10.7.7.1 7
register 3 10.7.7.1 8
all='1 2 3 4 5 6 7 8'
wait_for 5 lists "$all"

ok "a gateway's host is disabled" flag disable h2
said '*h2: disabled 4 instances*' "with its own address at any gateway, and loopback at its own"
said "*did not disable 1 Nacos instance *--disable INSTANCE': $shop 10.9.0.1:5@DEFAULT" \
    'a client that runs elsewhere is named'
ok 'and stays in service' wait_for 5 lists '5 6 7 8'
gov services "$shop" --disable 10.9.0.1:5@DEFAULT
flag disable h2
is "$(< "$tmp/said")" 'h2: disabled 0 instances' 'disabling it by name ends the warning'
gov services "$shop" --enable 10.9.0.1:5@DEFAULT
flag enable h2
is "$(< "$tmp/said")" 'h2: enabled 4 instances' 'enabling warns of nothing'

flag disable h3
ok 'of two hosts with one address, the gateway decides' wait_for 5 lists '1 2 3 4 5 6 7'
flag enable h3

for port in {11..21}; do register 2 10.9.0.2 "$port"; done
gov token create admin > "$tmp/token" 2> /dev/null
cluster kill 2
cluster ready
GOV_URL=${link%%/\#*} GOV_API_TOKEN_FILE=$tmp/token ok 'by URL, while the host is down' \
    flag disable h2
said "*disabled 4 instances*did not disable 12 *:19@DEFAULT, and more; see *" \
    'the warning counts all, and names ten'
like "$(gov services --disable --host h2 --json 2> /dev/null | jq -r .warning)" \
    'did not disable 12 *' 'the JSON has it too'
done_testing
