#!/usr/bin/env bash
# What many write at once is taken in turns: large files of some hosts keep nobody's
# small one waiting.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3
need_mounts
patient_up 3

mkdir "$(host 1)/config/d"
for i in 1 2 3; do
	sync_host "$(host $i)"
done
leader=$(cluster leader)

# Says for each host how many large files were written beside 20 small ones of its own.
python3 - "$leader" "$(host 1)/config/d" "$(host 2)/config/d" "$(host 3)/config/d" \
    > "$tmp/beside" <<-'PY'
	import sys, threading
	leader, dirs = int(sys.argv[1]) - 1, sys.argv[2:]
	written, over = [], []
	def put(path, text):
	    with open(path, 'wb', buffering=0) as f:
	        f.write(text)
	def stream(i, n):
	    while not over:
	        put(f'{dirs[i]}/large.{i}.{n}', b'x' * 1000000)
	        written.append(1)
	streams = [threading.Thread(target=stream, args=(i, n), daemon=True)
	    for i in range(3) if i != leader for n in range(6)]
	for thread in streams:
	    thread.start()
	for i in range(3):
	    before = len(written)
	    for n in range(20):
	        put(f'{dirs[i]}/small.{i}', b'small')
	    print(i + 1, len(written) - before, flush=True)
	over.append(1)
	for thread in streams:
	    thread.join()
PY
is "$?" 0 "small and large files are written by three hosts"
diag "large files beside 20 small ones, by host: $(tr '\n' ' ' < "$tmp/beside")"
while read -r i n; do
	# Each of the 12 others may go first, and what is under way.
	ok "host $i, $([ "$i" = "$leader" ] && echo the leader || echo another one), takes turns" \
	    [ "$n" -le $((20 * 2 * 12)) ]
done < "$tmp/beside"
done_testing
