#!/usr/bin/env bash
# H5: one trace follows a change from its author to every consumer; see trace_chain.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
PYTHONPATH+=:$GOV_SRC/tests/api
need curl
need_h2
patient_up 2
touch "$tmp/spans"
python3 "$GOV_SRC/tests/history/collector.py" "$tmp/spans" > "$tmp/port" &
wait_for 60 test -s "$tmp/port"
for i in 1 2; do
	printf '[trace]\nendpoint = http://127.0.0.1:%s\none_in = 1\n' "$(cat "$tmp/port")" \
	    >> "$(cluster conf $i)"
	cluster restart $i
done
cluster ready
link=$(cluster web 1) || bail_out "the web server does not start"
gateways=()
for protocol in etcd nacos apollo zookeeper; do
	addresses=$(cluster "$protocol") || bail_out "$protocol does not start"
	gateways+=("${addresses##*[[:space:]]}")
done
run_actors history/trace_chain.py "$link" "${gateways[@]}"
ok "both hosts record the same history" wait_for 10 same 1 2
done_testing
