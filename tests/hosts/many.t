#!/usr/bin/env bash
# Many hosts join at once, and all are told of all; strangers by the thousand do no harm.
# HOSTS of them, 20 if not said otherwise.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
n=${HOSTS:-20}

invited() { # for as many: once all three have shown their keys
	code=$(gov invite --role observer --uses "$n" --state "$(state 1)" 2> /dev/null)
}
join() { # HOST: and runs
	mkdir -p "$DIR/$1/gov"
	gov join "$code" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "h$1" \
	    --listen "127.0.0.1:$(free_port)" > "$DIR/$1/joined" 2>&1 || return 1
	cluster start "$1"
}
joined() { # all of them, at the same time
	local i pids=() status=0
	for i in "${new[@]}"; do
		join "$i" &
		pids+=($!)
	done
	for i in "${pids[@]}"; do wait "$i" || status=1; done
	return $status
}
have() { # FILE TEXT: on all hosts
	local i
	for i in 1 2 3 "${new[@]}"; do grep -qx "$2" "$(host "$i")/$1" || return 1; done
}

patient_up 3
mapfile -t new < <(seq 4 $((3 + n)))
wait_for 15 invited
ok "$n hosts join at once" joined
echo one > "$(host "$((3 + n))")/config/one"
ok "what one writes all have" wait_for 10 have config/one one

# ---- a burst, and the leader dies in the middle ----

for i in $(seq 500); do echo "$i" > "$(host 4)/config/n.$i"; done &
writing=$!
wait_for 10 test -e "$(host 4)/config/n.200"
leader=$(cluster leader)
cluster kill "$leader"
wait $writing
cluster start "$leader"
ok "nobody misses a revision" wait_for 30 same 1 2 3 "${new[@]}"
is "$(find "$(host 5)/config" -name 'n.*' | wc -l)" 500 "all of them"

# ---- strangers ----

pid=$(cluster pid 1)
rss() { awk '/^VmRSS/ { print $2 }' "/proc/$pid/status"; }
before=$(rss)
python3 - "$(sed -n 's/^listen = .*:\([0-9]*\).*/\1/p' "$(cluster conf 1)")" <<-'PY'
	"""10,000 who begin to speak, and stay: half of a greeting, or a frame without end."""
	import socket
	import sys
	kept = []
	for i in range(10000):
	    s = socket.socket()
	    s.settimeout(5)
	    try:
	        s.connect(('127.0.0.1', int(sys.argv[1])))
	        s.send(b'GOVS' if i % 2 else b'\xff' * 64)
	        kept.append(s)
	    except OSError:
	        s.close()
	    if len(kept) > 900:
	        kept.pop(0).close()
PY
after=$(rss)
diag "10,000 strangers: $before KiB before, $after after"
ok "strangers take no memory" [ "$after" -lt $((before + 20000)) ]
ok "and the hosts go on" sh -c 'echo x > "$0"' "$(host 2)/config/on"
ok "..." wait_for 10 have config/on x
done_testing
