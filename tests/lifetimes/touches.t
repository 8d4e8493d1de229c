#!/bin/bash
# A heartbeat is answered from what the one before has left, and where thousands come they are
# left to gather: beside all else that may happen to such a file, and to its host.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr
patient_up 3
a=$(host 1)/config/beats b=$(host 2)/config/beats

# By its name, without opening it.
beat() { python3 -c 'import os, sys; os.utime(sys.argv[1])' "$1"; }
# What the answer to a touch has left in the kernel.
told() { beat "$b/$1" && stat --cached=always -c '%a %u %h %s' "$b/$1"; }
quick() { metric 2 govfs_touches; }
naps() { metric 2 govfs_naps; }
# shellcheck disable=SC2317
has_napped() { [ "$(naps)" -gt "$1" ]; }
# shellcheck disable=SC2317
is_newer() { [ "$(stat -c %.9Y "$1" | tr -d .)" -gt "${2/./}" ]; }
# revisions NAME: those that a touch makes; nothing where it fails
revisions() {
	local before
	sync_host "$(host 2)"
	before=$(rev 2)
	beat "$b/$1" && echo $(($(rev 2) - before))
}

mkdir "$a"
setfattr -n gov.lifetime -v ttl=1h "$a"
for name in f over kept moved; do echo up > "$a/$name"; done
chmod 644 "$a/f"
sync_host "$(host 2)"

before=$(quick) made=$(stat -c %.9Y "$a/f")
is "$(told f), $(told f)" "644 0 1 3, 644 0 1 3" "a touch is answered with the file's attributes"
is $(($(quick) - before)) 2 "the short way"
is "$(revisions f)" 0 "T6: it makes no revision"
ok "T6: another host shows its time" wait_for 10 is_newer "$(host 3)/config/beats/f" "$made"

# after COMMAND...: what the next touch is told
after() { "$@" && sync_host "$(host 2)" && told f; }
# shellcheck disable=SC2317
put() { echo "$2" > "$1"; }
is "$(after chmod 600 "$a/f")" "600 0 1 3" "it is told of a mode that another host has set since"
is "$(after chown 7 "$a/f")" "600 7 1 3" "of an owner"
is "$(after ln "$a/f" "$a/g")" "600 7 2 3" "of a link"
is "$(after put "$a/g" longer)" "600 7 2 7" "of a content"
is "$(after mv "$a/over" "$a/g")" "600 7 1 7" "of a name that another file has taken"
is "$(after chmod 640 "$b/f")" "640 7 1 7" "of a mode that this host has set"
is "$(after put "$b/f" x)" "640 7 1 2" "of a content"
is "$(python3 - "$b/f" <<-'PY'
	import os, sys
	fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
	os.write(fd, b'12')
	os.utime(sys.argv[1])
	os.write(fd, b'34')
	os.close(fd)
	print(open(sys.argv[1]).read().split())
	PY
)" "['x', '1234']" "one between two writes takes nothing from them"

beat "$b/kept"
setfattr -n gov.lifetime -v forever "$a/kept"
is "$(revisions kept)" 1 "a file that has lost its ttl is changed by a touch"
beat "$b/moved"
mv "$a/moved" "$a/.."
is "$(revisions ../moved)" 1 "T9: also one that was moved away"

python3 - "$b" <<-'PY' &
	import os, sys, threading, time
	def keep(path):
	    open(path, 'w').close()
	    while True:
	        os.utime(path)
	        time.sleep(0.01)
	threading.excepthook = lambda e: (print(e.exc_value, file=sys.stderr), os._exit(1))
	for i in range(50):
	    threading.Thread(target=keep, args=('%s/%d' % (sys.argv[1], i),)).start()
	PY
keepers=$!
ok "where nothing but heartbeats comes, they gather" wait_for 30 has_napped 0
echo news > "$a/f"
sync_host "$(host 2)"
is "$(cat "$b/f")" news "others are served meanwhile"
ok "and then they gather again" wait_for 30 has_napped "$(naps)"
ok "a restart comes between" cluster restart 2
ok "T6: they go on" wait_for 10 is_newer "$a/0" "$(date +%s.%N)"
ok "and none has failed" kill $keepers
wait $keepers

mkdir "$a/../session"
setfattr -n gov.lifetime -v session "$a/../session"
echo up > "$a/locked"
ln "$a/locked" "$a/../session/locked"
rm "$a/locked"
sync_host "$(host 2)"
exec 9< "$b/../session/locked"
flock 9
is "$(revisions ../session/locked)" 0 "a ttl file whose last name is a session's is refreshed"
kill "$(cluster pid 1)"
wait_for 20 grep -qx left "$(host 2)/nodes/h1/state"
is "$(revisions ../session/locked)" 1 "and no more when only a lock keeps it"
exec 9<&-
done_testing
