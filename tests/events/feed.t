#!/usr/bin/env bash
# gov watch --since: each change once, in order, whatever happens to hosts meanwhile.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3
patient_up 3

# shellcheck disable=SC2317
{
has() { grep -q "$2" "$1"; }
reached() { [ "$(cat "$tmp/n")" -ge "$1" ]; }
closes() { timeout 20 gov watch --since now "$H" 2> /dev/null | true; }
told() { jq -r 'select(.ops[0].op == "create").ops[0].path' "$1"; }
}
# feed NAME I ARGS...: host I's, in $tmp/NAME, from now on
feed() {
	local name=$1 i=$2
	shift 2
	: > "$tmp/$name" 2> "$tmp/$name.err"
	gov watch --since "$from" "$@" --state "$(state "$i")" > "$tmp/$name" 2> "$tmp/$name.err" \
	    {tap_out}>&- {tap_err}>&- &
	disown
	wait_for 5 has "$tmp/$name.err" watching
}

# The history of a new cluster begins when all its hosts know each other's release.
from=now
ok 'who comes early waits until there is history' feed first 1
kill $!
from=$(sed -n 's/.*since revision //p' "$tmp/first.err")

# ---- a writer, while hosts die ----

leader=$(cluster leader)
leader=${leader#h}
others=$(echo 1 2 3 | tr -d "$leader")
read -r writes watches <<< "$others"
mkdir "$(host "$writes")/config/w"
feed all "$watches"
all=$!
feed stopped "$writes"
stopped=$!
kill -STOP "$stopped"
# What a majority that is being replaced refuses is written again: it isn't there then.
python3 - "$(host "$writes")/config/w" "$tmp/n" <<-'PY' &
	import os, sys, time
	for n in range(2000):
	    while True:
	        try:
	            with open(f'{sys.argv[1]}/{n:04}', 'x') as f:
	                f.write(str(n))
	            break
	        except FileExistsError:
	            break
	        except OSError:
	            time.sleep(0.05)
	    if n % 100 == 0:
	        with open(sys.argv[2], 'w') as f:
	            f.write(str(n))
	PY
writer=$!
wait_for 30 reached 300
cluster kill "$leader"
wait_for 30 reached 700
cluster start "$leader"
wait_for 30 reached 900
cluster kill "$watches"
wait_for 30 reached 1300
cluster start "$watches"
wait_for 30 reached 1500
cluster restart "$watches"
ok 'a writer makes 2,000 files while two hosts die' wait "$writer"
touch "$(host "$writes")/config/w/end"

seq -f 'config/w/%04g' 0 1999 > "$tmp/want"
echo config/w/end >> "$tmp/want"
ok 'who watches a host that dies is told of the last one' wait_for 30 has "$tmp/all" /end
told "$tmp/all" > "$tmp/got"
ok 'and of each before it: once, in order' cmp "$tmp/want" "$tmp/got"
like "$(cat "$tmp/all.err")" '*govfsd has exited*reconnected*' \
    'on standard error there is why it was silent'
kill -CONT "$stopped"
ok 'who was stopped meanwhile is told the same' wait_for 30 has "$tmp/stopped" /end
ok 'to the byte' cmp "$tmp/all" "$tmp/stopped"
is "$(gov watch --since "$from" -n "$(wc -l < "$tmp/all")" "$(host "$leader")" 2> /dev/null |
    md5sum)" "$(md5sum < "$tmp/all")" 'and so is who asks later, on any host'
kill "$all" "$stopped"

# ---- as people use it ----

H=$(host 1)
last=$(tail -n 1 "$tmp/all" | jq .rev)
exits 3 'what is not kept any more is an error of its own' \
    gov watch --since 1 "$H" 2> "$tmp/err"
oldest=$(sed -n 's/.*no longer retained: the oldest.*is //p' "$tmp/err")
is "$(gov watch --since "$oldest" -n 1 "$H" 2> /dev/null | jq ".rev <= $from + 1")" true \
    'which says from where it goes on'
exits 3 'and nothing earlier is retained' gov watch --since $((oldest - 1)) "$H" 2> /dev/null
exits 3 'and so is what has never been' gov watch --since 1000000 "$H" 2> /dev/null
exits 124 'timeout ends it' timeout 1 gov watch --since now "$H" 2> /dev/null
is "$(timeout 20 gov watch --since "$from" "$H" 2> /dev/null | head -n 1 | jq -c .rev)" \
    "$((from + 1))" 'head -1 is enough'
ok 'it ends when nobody reads what it says, though it says nothing' closes
exits 1 'without a standard output it does not begin' \
    gov watch --since now "$H" >&- 2> /dev/null
exits 2 'two paths are too many' gov watch --since now "$H" "$H" 2> /dev/null
exits 2 'and none at all too few, without a revision' gov watch 2> /dev/null

printf x > "$H/config/$(printf 'a "b"\n\377')"
mv "$H/config/w/end" "$H/config/end"
echo mortal > "$H/status/mortal"
mv "$H/config/w" "$H/config/v"
echo new > "$H/config/v/0001"
gov watch --since "$last" -n 4 "$H" 2> /dev/null > "$tmp/last"
is "$(jq -r '.ops[0] | .path_hex // empty' "$tmp/last")" \
    "$(printf 'config/a "b"\n\377' | od -An -tx1 | tr -d ' \n')" 'a name is exact, whatever it is'
is "$(jq -r '.ops[0] | select(.op == "rename") | .old_path + " " + .path' "$tmp/last")" \
    "config/w/end config/end
config/w config/v" 'renames have both names, and what has a lifetime leaves no trace'
is "$(timeout 20 gov watch --since "$last" -n 2 "$H/config/v/0001" 2> /dev/null |
    jq -r '.ops[0] | .op + " " + .path')" "rename config/v
write config/v/0001" 'of one file there is what was done to it, and to its directory'
is "$(gov watch --since "$last" -n 1 --progress "$H/config/v" 2> /dev/null |
    head -n 1 | jq -c .)" "{\"rev\":$last}" '--progress says where it is'

# As gov log --git-fast-export asks.  Those 4,000 changes are more than the socket holds.
is "$(python3 - "$(state 1)/control" "$H/config/later" <<-'PY'
	import socket, sys
	s = socket.socket(socket.AF_UNIX)
	s.connect(sys.argv[1])
	s.sendall(b'{"request": "feed", "since": "oldest", "ends": true}\n')
	lines = s.makefile('rb')
	lines.readline()
	open(sys.argv[2], 'w').close()
	told = lines.read()
	print(b'config/v/0001' in told, b'config/later' in told)
	PY
)" 'True False' 'who asks for what there is gets to its end, and chases no writer'
done_testing
