#!/usr/bin/env bash
# Lists 10,000 instances across many pages, and prints how long that takes.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
A=$(host 1)

gov ttl "$A/status" 1h > /dev/null
python3 - "$(state 1)/control" << 'EOF' || bail_out "cannot register the instances"
import json, socket, sys
for batch in range(10):
    changes = [{'path': f'status/s{i % 100 if batch % 2 else 0}/{batch}-{i}', 'parents': True,
                'content': '10.0.0.1:8080 zone=a'} for i in range(1000)]
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(sys.argv[1])
        s.sendall(json.dumps({'request': 'apply', 'changes': changes}).encode() + b'\n')
        assert json.loads(s.makefile().readline())['ok']
EOF

daemon_ms() { awk '{ print ($14 + $15) * 10 }' "/proc/$(cluster pid 1)/stat"; }
list() {
	local began cpu
	cpu=$(daemon_ms) began=$(now_ms)
	gov services --mount "$A" "$@" > "$tmp/list"
	diag "gov services $*: $(($(now_ms) - began)) ms, $(($(daemon_ms) - cpu)) ms of daemon CPU"
}
list
is "$(awk '{ n += $2 } END { print NR - 1, n }' "$tmp/list")" "100 10000" "all are counted"
list --all
is "$(awk '$3 == "up" { print $2 }' "$tmp/list" | sort | uniq -u | wc -l)" 10000 \
    "and each is listed once"
done_testing
