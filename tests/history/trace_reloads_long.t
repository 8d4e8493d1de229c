#!/usr/bin/env bash
# H5: the trace of a change shows which reloaders loaded or refused it.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need curl jq python3 setpriv
reloaders_up 2
touch "$tmp/spans"
python3 "$GOV_SRC/tests/history/collector.py" "$tmp/spans" > "$tmp/port" &
wait_for 60 test -s "$tmp/port"
for i in 1 2; do
	printf '[trace]\nendpoint = http://127.0.0.1:%s\n' "$(cat "$tmp/port")" >> "$(cluster conf $i)"
	cluster restart $i
done
cluster ready
A=$(host 1)/config B=$(host 2)/config
mkdir "$A/app"
echo good | tee "$A"/{app/site,app/private,other} > /dev/null
chmod 600 "$A/app/private"
sync_host "$(host 2)"

spawn gov reload --name picky "$A/app/site" -- \
    sh -c 'grep -q good "$0" || ! echo SECRET' "$A/app/site"
spawn gov reload --name elsewhere "$A/other" -- true
spawn become 5001 5000 gov reload --name user "$B/app" -- true
wait_for 60 states_are '' 'h1:loaded h1:loaded h2:loaded' || bail_out 'the reloaders do not start'

# traced N COMMAND...: runs the command in trace N, and waits for the reloaders' verdicts
traced() {
	TRACEPARENT=00-$(printf %032d "$1")-00f067aa0ba902b7-01 "${@:2}" >> "$tmp/jobs.log" 2>&1
	wait_for 60 none_pending
}
none_pending() { [[ $(states '') =~ ^(h.:(loaded|failed) ?){3}$ ]]; }
# reloads N: the reload spans of that trace, as PARENT:HOST:RELOADER[:ERROR]
reloads() {
	jq -sr --arg id "$(printf %032d "$1")" 'map(select(.traceId == $id)) | INDEX(.spanId) as $by |
	    map(select(.name == "reload") | [$by[.parentSpanId].name, .host, ."govfs.reloader",
	    ."error.type" // empty] | join(":")) | sort | join(" ")' "$tmp/spans"
}
reloads_are() { [ "$(reloads "$1")" = "$2" ]; }

traced 1 gov put "$A/app/site" <<< bad
traced 2 sh -c 'echo good > "$0"' "$B/app/site"
traced 3 gov put "$A/app/private" <<< text
traced 4 chmod 775 "$A/app"
mkdir "$A/next" "$tmp/new" "$tmp/many"
echo good 5 > "$A/next/site"
traced 5 mv "$A/app" "$A/previous"
traced 6 mv "$A/next" "$A/app"
echo good 7 > "$tmp/new/site"
traced 7 gov rollout --rings host=h1,all --wait 1s "$A/app" "$tmp/new"
echo bad 8 > "$tmp/new/site"
traced 8 gov rollout --rings host=h1,all --wait 1s "$A/app" "$tmp/new"
for name in a{1..100} site; do echo good 9 > "$tmp/many/$name"; done
traced 9 gov apply "$tmp/many" "$A/app"
# A later verdict ends every span that is still open, so wrong spans would show up as well.
traced 10 gov put "$A/other" <<< text
traced 11 gov put "$A/app/site" <<< bad
refused='request:h1:picky:reload_failed request:h2:user' loaded='request:h1:picky request:h2:user'
wait_for 60 reloads_are 11 "$refused"

is "$(reloads 1)" "$refused" 'each reloader of the path has a span, with an error if it refused'
nok "the service's message is not exported" grep -q SECRET "$tmp/spans"
is "$(reloads 2)" "$loaded" 'a write through the mount has them too'
is "$(reloads 3)" '' 'a reloader that may not read the file has none'
is "$(reloads 4)" request:h2:user "a directory's mode does not concern the reloader of a file in it"
is "$(reloads 5), $(reloads 6)" "$refused, $loaded" 'its renaming does'
is "$(reloads 7)" 'commit:h1:picky commit:h2:user ring:h1:picky ring:h2:user' \
    'a rollout has spans for each ring and for the commit'
is "$(reloads 8)" 'ring:h1:picky:reload_failed rollback:h1:picky' \
    'a refused rollout has spans only on its canary'
is "$(reloads 9)" request:h2:user 'only the first 100 paths of a change are matched'
nok 'all spans are valid OTLP' grep -q '"wrong"' "$tmp/spans"
reloaders_done
