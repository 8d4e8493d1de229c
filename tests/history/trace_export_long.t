#!/usr/bin/env bash
# The OTLP exporter: spans of failed writes, headers, retries and counters.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl jq python3
patient_up 1
A=$(host 1)
parent=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01

gov freeze -m test "$A/config" > /dev/null
python3 "$GOV_SRC/tests/history/collector.py" "$tmp/spans" > "$tmp/port" &
wait_for 60 test -s "$tmp/port"
echo 'Authorization: Bearer secret' > "$tmp/headers"
printf '[trace]\nendpoint = http://127.0.0.1:%s\none_in = 1000000\nheaders = %s\n' \
    "$(cat "$tmp/port")" "$tmp/headers" >> "$(cluster conf 1)"
echo 'attributes = service.name=prod service.layer=GENERAL typo' >> "$(cluster conf 1)"
# Before version 7.84, curl prints %header{NAME} literally.
mkdir "$tmp/bin"
printf '#!/usr/bin/env bash\nexec %q "${@//%%header/%%%%header}"\n' "$(command -v curl)" \
    > "$tmp/bin/curl"
chmod +x "$tmp/bin/curl"
cluster kill 1
PATH=$tmp/bin:$PATH cluster start 1
cluster ready

counted() { [ "$(metric 1 govfs_spans_sent) $(metric 1 govfs_spans_dropped)" = "$1" ]; }
last_span() {
	jq -sr 'last | [.parentSpanId, .status.code, .["error.type"], .["govfs.path"]] | join(" ")' \
	    "$tmp/spans"
}
# exported REPLY "SENT DROPPED": one span gets that reply first, and leads to those totals.
exported() {
	echo "$1" > "$tmp/spans.reply"
	gov put --traceparent "$parent" "$A/config/f" <<< x 2> /dev/null
	wait_for 60 counted "$2"
}

TRACEPARENT=$parent sh -c 'echo x > "$0"' "$A/config/"$'\xff' 2> /dev/null
wait_for 60 counted "1 0"
is "$(last_span)" "00f067aa0ba902b7 2 frozen config/?" "a refused open has an error span, in UTF-8"
like "$(cat "$tmp/spans.requests")" "* Bearer secret" "the configured headers are sent"
is "$(jq -r '.resource | "\(."service.name") \(."service.layer") \(length)"' "$tmp/spans")" \
    'prod GENERAL 5' "the configured resource attributes are added, or replace the defaults"
ok "503 is retried" exported "503 2" "2 0"
ok "no sooner than Retry-After" \
    awk '{ gap = $1 - last; last = $1 } END { exit gap < 2 }' "$tmp/spans.requests"
is "$(last_span)" "00f067aa0ba902b7 2 frozen config/f" "a refused gov put has an error span"
ok "a redirect counts as dropped" exported 308 "2 1"
ok "so does a partial success" exported "200 0 0a020801" "2 2"
ok "and a page of HTML" exported "200 0 3c68746d6c3e" "2 3"
ok "401 is not retried" exported 401 "2 4"
ok "and the log names the headers" grep -q 'HTTP 401.*headers' "$DIR/1/log"
done_testing
