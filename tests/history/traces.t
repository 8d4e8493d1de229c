#!/usr/bin/env bash
# H5: a change keeps its program's trace, and its way is told to a collector.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl getfattr jq python3
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
A=$(host 1) B=$(host 2) D=$(host 4)
trace=4bf92f3577b34da6a3ce929d0e0e4736
parent=00-$trace-00f067aa0ba902b7-01

logged() { gov log --json -n 1 "$1" | jq -r '.traceparent // "none"'; }
attribute() { getfattr --only-values -n user.traceparent "$1" 2> /dev/null || echo none; }
begun() {
	TRACEPARENT=$parent sh -c 'echo $$ > "$0"' "$A/config/f" &&
	    [ "$(logged "$A/config/f")" = "$parent" ]
}

# ---- from one service to the next ----

ok "H5: gov log has the TRACEPARENT of who has changed it" wait_for 10 begun
like "$(gov log -n 1 "$A/config/f")" "*$trace*" "also for people"
sync_host "$D"
is "$(attribute "$D/config/f")" "$parent" "H5: and on any host the file has it"
omits traceparent 0 "but not for who copies attributes" getfattr -d "$D/config/f"

gov watch --json "$D/config" > "$tmp/events" &
watcher=$!
other=00-${trace/4b/5c}-00f067aa0ba902b7-00
woken() {
	date +%N | gov put --traceparent "$other" "$B/config/g" && grep -q "$other" "$tmp/events"
}
ok "H5: gov put --traceparent, to gov watch --json" wait_for 10 woken
kill "$watcher"
TRACEPARENT=$parent sed -i 's/^/x/' "$A/config/f"
sync_host "$B"
is "$(attribute "$B/config/f")" "$parent" "a file that is renamed into place has it, too"
echo plain > "$A/config/f"
is "$(attribute "$A/config/f") $(logged "$A/config/f")" "none none" \
    "the next change doesn't inherit it"
TRACEPARENT=nonsense sh -c 'echo 3 > "$0"' "$A/config/f"
is "$(cat "$A/config/f") $(logged "$A/config/f")" "3 none" "one that is none is ignored"
exits 2 "but refused as an option" gov put --traceparent no "$A/config/f" < /dev/null 2> /dev/null

# ---- to a collector ----

python3 "$GOV_SRC/tests/history/collector.py" "$tmp/spans" > "$tmp/port" &
wait_for 5 test -s "$tmp/port"
for i in 1 2 3 4; do
	printf '[trace]\nendpoint = http://127.0.0.1:%s\none_in = 10\n' "$(cat "$tmp/port")" \
	    >> "$(cluster conf $i)"
	cluster restart $i
done
cluster ready
spans() { jq -sr "$1" "$tmp/spans"; }
ours="map(select(.traceId == \"$trace\"))"
arrived() { [ "$(spans "$ours | map(.name) | sort | join(\" \")")" = "$1" ]; }

echo unsampled | gov put --traceparent "$other" "$B/config/g"
echo traced | gov put --traceparent "$parent" "$B/config/f"
ok "each host tells its part of the way" wait_for 5 arrived \
    "apply apply apply apply disk disk disk peers proposal replay replay replay request"
is "$(spans "$ours | map(.parentSpanId) - map(.spanId) | .[]")" 00f067aa0ba902b7 \
    "they are one tree, below the program's span"
is "$(spans "$ours"' | .[] | select(.name == "request") | .host + " " + .["govfs.path"]')" \
    "h2 config/f" "the request names host and path"
is "$(spans "map(select(.traceId == \"${trace/4b/5c}\")) | length")" 0 \
    "a trace that isn't sampled isn't sent"

for n in $(seq 300); do echo "$n" > "$A/config/f"; done
echo last | gov put --traceparent "$parent" "$A/config/f"
last_arrived() { [ "$(spans "$ours | map(select(.name == \"request\")) | length")" = 2 ]; }
wait_for 5 last_arrived
n=$(spans 'map(select(.name == "request")) | length - 2')
ok "of the others one in ten: $n of 300" test "$n" -ge 5 -a "$n" -le 70
is "$(spans 'map(.wrong // empty) | length')" 0 "all is as the schema has it"

touch "$tmp/spans.stalls"
writes() { for n in $(seq 100); do echo "x$n" > "$A/config/f" || return; done; }
ok "a collector that stands still holds up nobody" soon 5000 writes
rm "$tmp/spans.stalls"
done_testing
