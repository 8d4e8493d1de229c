#!/usr/bin/env bash
# O3: listing a directory while another host's change sets replace a link in it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need strace
patient_up 2
far=$(host 1)/config/app d=$(host 2)/config/app
for release in v1 v2; do
	mkdir -p "$tmp/$release"/{v1,v2} && touch "$tmp/$release"/{v1,v2}/f
	ln -s $release "$tmp/$release/current"
done
mkdir "$far" && gov apply "$tmp/v1" "$far" &> /dev/null && sync_host "$(host 2)"

# The helper process removes the old link from the kernel, and stops before it adds the new one.
ls -lR "$d" > /dev/null
helper=$(pgrep -P "$(cluster pid 2)" -f replay)
strace -f -p "$helper" -e trace=unlinkat -e inject=unlinkat:signal=STOP:when=1 2> "$tmp/trace" &
tracer=$!
wait_for 5 grep -q attached "$tmp/trace"
gov apply "$tmp/v2" "$far" &> /dev/null || bail_out 'gov apply has failed'
wait_for 5 grep -q 'stopped by SIGSTOP' "$tmp/trace"
known_fault 88 "$(cd "$d" && echo *)" 'v1 v2' 'current v1 v2' 'every listing has the link'
kill $tracer && wait $tracer
kill -CONT "$helper"
sync_host "$(host 2)"
is "$(cd "$d" && echo *)" 'current v1 v2' 'the workaround: a listing after gov sync has it'
done_testing
