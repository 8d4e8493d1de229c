#!/usr/bin/env bash
# Sends the same random requests to etcd 3.5 and to three gateways, and compares all answers.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
need_mounts
need python3 curl
[ -x "${GOV_DEBIANS:-/var/cache/govfs-debian}/13/usr/bin/etcd" ] ||
    skip_all "etcd 3.5 is not installed; run examples/deps bench"
patient_up 3
etcd_up
real=127.0.0.1:$(free_port) peer=http://127.0.0.1:$(free_port)
mkdir "$tmp/etcd"
"$GOV_SRC/tests/bench/peers" "$tmp/etcd" etcd --unsafe-no-fsync \
    --listen-client-urls "http://$real" --advertise-client-urls "http://$real" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
    --initial-cluster "default=$peer" > "$tmp/etcd/log" 2>&1 &
wait_for 10 curl -sf -o /dev/null "http://$real/health"

transcript() { python3 "$GOV_SRC/tests/etcd/transcript.py" "$GOV_SEED" "${REQUESTS:-2000}" "$@"; }
ok "etcd answers the requests of seed $GOV_SEED" transcript "$real" > "$tmp/etcd.txt"
diag "checksum of etcd's transcript: $(cksum < "$tmp/etcd.txt")"
ok "the gateways answer them" transcript "${endpoint[@]}" > "$tmp/govfs.txt"
is "$(set -o pipefail; diff -U1 "$tmp/etcd.txt" "$tmp/govfs.txt" | head -n 20)" "" \
    "E1: answers, errors and events are the same"
ok "all hosts have the same tree" wait_for 10 same 1 2 3
done_testing
