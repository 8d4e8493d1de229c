#!/usr/bin/env bash
# gov watch prints the same events from inotify on a mount, and from the socket without one.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1 --no-mount
for _ in 2 3; do
	cluster add observer mount > /dev/null || bail_out "a mounting host does not join"
done
writer=$(host 2)
mkdir -p "$writer"/{w,outside/in/sub} && echo 1 > "$writer/outside/in/sub/f"
sync_host "$(host 3)"
gov sync --state "$(state 1)" > /dev/null
(cd "$(host 3)" && exec gov watch w) &> "$tmp/mount" &
watchers=($!)
(cd "$tmp" && GOV_STATE=$(state 1) exec gov watch w) &> "$tmp/socket" &
watchers+=($!)
for source in mount socket; do
	wait_for 5 grep -q watching "$tmp/$source" || bail_out "gov watch does not start: $source"
done

# Each step ends with a new link, whose event follows all of the step's.
has_mark() { [ "$(cat "$tmp"/{mount,socket} | grep -c "^CREATE w/mark$1 ")" = 2 ]; }
events_of() {
	sed -n "/^CREATE w\/mark$(($2 - 1)) /,/^CREATE w\/mark$2 /p" "$tmp/$1" | grep -v ' w/mark' |
	    cut -d' ' -f1,2 | paste -sd';' | sed 's/;/; /g'
}
n=0
ln -s x "$writer/w/mark0"
while IFS='|' read -r step expected; do
	(cd "$writer" && eval "$step")
	sync_host "$(host 3)"
	ln -s x "$writer/w/mark$((++n))"
	wait_for 5 has_mark "$n"
	for source in mount socket; do
		is "$(events_of "$source" "$n")" "${expected# }" "$source: ${step%%  *}"
	done
done <<'EOF'
: > w/empty        | CREATE w/empty; CLOSE_WRITE w/empty
echo 1 > w/f       | CREATE w/f; MODIFY w/f; CLOSE_WRITE w/f
echo 2 > w/f       | MODIFY w/f; CLOSE_WRITE w/f
echo 3 >> w/f      | MODIFY w/f; CLOSE_WRITE w/f
chmod 600 w/f      | ATTRIB w/f
ln w/f w/hard      | CREATE w/hard
rm w/hard          | DELETE w/hard
ln -s f w/link     | CREATE w/link
mv w/f w/g         | MOVED_FROM w/f; MOVED_TO w/g
mv w/g outside/g   | MOVED_FROM w/g
mv outside/g w/g   | MOVED_TO w/g
rm w/g             | DELETE w/g
mkdir w/d          | CREATE,ISDIR w/d
echo 1 > w/d/f     | CREATE w/d/f; MODIFY w/d/f; CLOSE_WRITE w/d/f
chmod 700 w/d      | ATTRIB,ISDIR w/d; ATTRIB,ISDIR w/d/
mv w/d w/e         | MOVED_FROM,ISDIR w/d; MOVED_TO,ISDIR w/e; MOVE_SELF w/e/
echo 2 > w/e/f     | MODIFY w/e/f; CLOSE_WRITE w/e/f
mv outside/in w/in | MOVED_TO,ISDIR w/in; CREATE,ISDIR w/in/sub; CREATE w/in/sub/f
mv w/e outside/e   | MOVED_FROM,ISDIR w/e
rm w/in/sub/f      | DELETE w/in/sub/f
rmdir w/in/sub     | DELETE_SELF w/in/sub/; DELETE,ISDIR w/in/sub
EOF

# A slow watcher lists the directory that has arrived, and finds a later file before its event.
kill -STOP "${watchers[1]}"
(cd "$writer" && mv outside/e w/back && echo 1 > w/later && echo 1 > w/back/later)
gov sync --state "$(state 1)" > /dev/null
kill -CONT "${watchers[1]}"
ln -s x "$writer/w/mark$((++n))"
wait_for 5 has_mark "$n"
is "$(events_of socket "$n" | grep -o 'CLOSE_WRITE [^;]*' | sort | paste -sd' ')" \
    'CLOSE_WRITE w/back/later CLOSE_WRITE w/later' \
    'socket: files that are written after a directory has arrived get CLOSE_WRITE'

# Sets `events' to what the socket's watcher has printed since the last step.
end_step() {
	sync_host "$writer"
	ln -s x "$writer/w/mark$((++n))"
	wait_for 5 grep -q "^CREATE w/mark$n " "$tmp/socket"
	events=$(events_of socket "$n")
}
# apply JSON: commits these changes as one revision.
apply() {
	python3 - "$(state 1)/control" "$1" <<-'PY'
	import json, socket, sys
	request = {'request': 'apply', 'changes': json.loads(f'[{sys.argv[2]}]')}
	s = socket.socket(socket.AF_UNIX)
	s.connect(sys.argv[1])
	s.sendall(json.dumps(request).encode() + b'\n')
	sys.exit(not json.loads(s.makefile().readline())['ok'])
	PY
}

apply '{"path": "outside/v1/f", "content": "1", "parents": true},
    {"path": "outside/v2/f", "content": "2", "parents": true}'
apply '{"from": "w/back", "path": "outside/back"}, {"from": "outside/v1", "path": "w/app"}'
end_step
is "$events" 'MOVED_FROM,ISDIR w/back; MOVED_TO,ISDIR w/app; CREATE w/app/f' \
    'socket: a directory that arrives as another one leaves is listed'
apply '{"from": "w/app", "path": "outside/was"}, {"from": "outside/v2", "path": "w/app"}'
end_step
is "$events" 'MOVED_FROM,ISDIR w/app; MOVED_TO,ISDIR w/app; CREATE w/app/f' \
    'socket: also under the same name, if both were created together'

conf=$writer/w/conf
mkdir -p "$conf/d" "$tmp/new" && echo 1 | tee "$conf"/{d/f,f,kept} > "$tmp/new/kept"
gov rollout --delete --rings 99%,all --manual --detach "$conf" "$tmp/new" > /dev/null
end_step
like "$events" '*DELETE w/conf/f*' 'socket: a rollout deletes a directory and a file'
gov rollout --abort "$conf" > /dev/null
end_step
like "$events" '*CLOSE_WRITE w/conf/f*' 'socket: its rollback gives that file a CLOSE_WRITE'
kill "${watchers[@]}"
done_testing
