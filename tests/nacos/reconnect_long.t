#!/usr/bin/env bash
# An unmodified gRPC client reconnects while /gov/nacos is frozen.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/nacos/isolate.sh"
patient_up 1
space=$(host 1)/nacos
web=$space/naming/public/DEFAULT_GROUP/web
mkdir -p "$space/config/public/DEFAULT_GROUP" "$web"
echo one > "$space/config/public/DEFAULT_GROUP/app.yaml"
nacos_up
start_client grpc 2 "${server[1]}"
wait_for 8 has_latest grpc published '配置 a+b=%20&'
wait_for 8 has_latest grpc hosts 2

nacos_kill 1
touch "$web/127.0.0.1:3@DEFAULT"
rm "$space"/%sessions/*
wait_for 8 test ! -e "$web/127.0.0.1:2@DEFAULT"
quiet gov freeze -m sale "$space"
nacos_up
ok "N1: a change made while the client was disconnected arrives" wait_for 8 has_latest grpc hosts 3
ok "the gateway logs the refused registration" \
    wait_for 8 grep -q 'was refused: .*: frozen' "$DIR/1/nacos.log"
quiet gov thaw "$space"
ok "N2: the client registers again after the thaw" wait_for 8 has_latest grpc hosts '2 3'
kill "${client_pid[@]}"
done_testing
