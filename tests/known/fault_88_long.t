#!/usr/bin/env bash
# O3: listing a directory while another host's change sets replace a link in it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2
far=$(host 1)/config/app d=$(host 2)/config/app
for release in v1 v2; do
	mkdir -p "$tmp/$release"/{v1,v2} && touch "$tmp/$release"/{v1,v2}/f
	ln -s $release "$tmp/$release/current"
done
mkdir "$far" && gov apply "$tmp/v1" "$far" &> /dev/null && sync_host "$(host 2)"

python3 - "$d" "$tmp/stop" > "$tmp/listing" <<'PY' &
import os, sys
directory, stop = sys.argv[1:]
while not os.path.exists(stop):
    if 'current' not in os.listdir(directory):
        print('missing')
        break
else:
    print('listed')
PY
lister=$!
for ((i = 1; i <= 2000; i++)); do
	[ ! -s "$tmp/listing" ] || break
	gov apply "$tmp/v$((i % 2 + 1))" "$far" &> /dev/null || bail_out 'gov apply has failed'
done
touch "$tmp/stop" && wait $lister
known_fault 88 "$(< "$tmp/listing")" missing listed 'every listing has the link'
sync_host "$(host 2)"
is "$(cd "$d" && echo *)" 'current v1 v2' 'the workaround: a listing after gov sync has it'
done_testing
