#!/usr/bin/env bash
# A beta release is protected like its configuration, and an update hides metadata only meanwhile.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need curl jq setfacl
patient_up 1
nacos_up
file=$(host 1)/nacos/config/public/G/db config='cs/configs?dataId=db&group=G'
beta() { v1 1 "$config" -d "content=$1" -H 'betaIps: 127.0.0.1' && sync_host "$(host 1)"; }
access() { getfacl -np "$1" | tail -n +2; }

quiet v1 1 "$config" -d content=regular
wait_for 5 chown 4001:4002 "$file"
for acl in u::rw,u:4003:r,g::-,o::- u::rw,g::r,o::-; do
	setfacl --set $acl "$file"
	is "$(beta secret)" true 'a beta release is published'
	is "$(access "${file%db}%beta/127.0.0.1/db")" "$(access "$file")" "with the owner and $acl"
done
like "$(gov freeze -m incident "$file" 2>&1)" '*warning*Dubbo providers*' \
    'a freeze of configurations warns about their writers, not about instances'
like "$(beta changed)" '*frozen*' "the configuration's freeze refuses a beta release"
like "$(v1 1 "$config&beta=true" -X DELETE)" '*frozen*' 'and its withdrawal'
is "$(v1 1 "$config")" secret 'so the client sees no change'

instance() { # METHOD METADATA
	quiet v1 1 'ns/instance?serviceName=s&ip=192.0.2.1&port=1&ephemeral=false' -X "$1" \
	    --data-urlencode "metadata=$2"
	v1 1 'ns/instance/list?serviceName=s' | jq -r '.hosts[0].metadata.version'
}
is "$(instance POST '{"version": "2"}') $(instance PUT '{"version": "canary"}')" '2 canary' \
    'an update overrides metadata'
is "$(instance PUT '{}')" 2 'withdrawing it restores the registered value'
quiet instance PUT '{"version": "2"}'
is "$(instance POST '{"version": "3"}') $(instance PUT '{}')" '2 3' 'of the latest registration'
done_testing
