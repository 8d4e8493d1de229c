#!/usr/bin/env bash
# examples/four-protocols: one commit reaches real clients of all gateways, and another undoes it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/gateway/clients.sh"
need_mounts
need_npm_clients
make_tmp
run_example() {
	CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' TMPDIR=$tmp \
	    "$GOV_SRC/examples/four-protocols" > "$tmp/out" {tap_out}>&- {tap_err}>&-
}
ok 'the example succeeds' run_example
for protocol in zookeeper etcd nacos apollo; do
	is "$(sed -n "s/^  $protocol *client has color=//p" "$tmp/out" | xargs)" 'blue green blue' \
	    "the $protocol client gets the change and the rollback"
done
for ending in '# go-green' '\(rollback to revision [0-9]+\)  # undo'; do
	is "$(grep -cE "^[0-9]+ ([^;]+;){3} 1 more  $ending\$" "$tmp/out")" 1 \
	    "${ending##* } is one revision with four files"
done
is "$(ls "$tmp")" out 'the cluster is removed'
done_testing
