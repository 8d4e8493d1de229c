#!/usr/bin/env bash
# S1: ordinary administration shows private content to nobody without a warning.  The judge is the
# local disk.  This runs a sample of the sequences, by GOV_SEED, and audience_long.t runs them all.
# AUDIENCE_OPTIONS has other options for audience.py, for example --match.
export SAFETY_HOSTS=2
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3 rsync

for protocol in zookeeper etcd nacos apollo; do
	printf '[doors]\n%s_auth = local\n' $protocol | tee -a "$DIR"/[12]/govfs.conf > /dev/null
	addresses=$(cluster $protocol) || bail_out "the $protocol gateway does not start"
	export "GATEWAY_$protocol=${addresses##*[[:space:],]}"
done
WEB=127.0.0.1:$(cluster web 1 | sed -n 's|.*://[^/]*:\([0-9]*\)/.*|\1|p')
export WEB
read -ra options <<< "${AUDIENCE_OPTIONS---sample 10}"
ok "S1: no marker is shown silently" \
    python3 "$GOV_SRC/tests/safety/audience.py" "$DIR" "$tmp/gov" "${options[@]}"
done_testing
