#!/usr/bin/env bash
# The store of a host that observes rots.  It has no log to build that from again, and so
# no tree for the mount that it takes over (rot.t and disk.t have hosts of the group).
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3

rot() {
	python3 - "$(state 2)/store/data.mdb" <<-'PY'
	import os, re, sys
	with open(sys.argv[1], 'r+b') as f:
	    for found in re.finditer(b'as it was', f.read()):
	        os.pwrite(f.fileno(), b'AS', found.start())
	PY
}

patient_up 1
cluster add observer > /dev/null
H=$(host 1)/config O=$(host 2)/config
echo 'as it was' > "$H/f"
echo held > "$H/g"
wait_for 10 grep -qsx held "$O/g"
exec {held}< "$O/g"
daemon=$(cluster pid 2)
wait_for 10 grep -qa 'as it was' "$(state 2)/store/data.mdb"
# With a current checkpoint, the mount would survive.
gov checkpoint --state "$(state 2)" > /dev/null
rot
rm -r "$(state 2)/checkpoints"
kill -HUP "$daemon" # the next one reads all of it
ok "it notices" wait_for 10 grep -q "local database is corrupt" "$DIR/2/log"
ok "O9: and says what its programs have to do" wait_for 10 grep -q remounting "$DIR/2/log"
ok "it shows what is right" wait_for 10 grep -qsx 'as it was' "$O/f"
is "$(cluster pid 2)" "$daemon" "without having been started by anybody"
like "$(timeout 10 cat <&"$held" 2>&1)" '*not connected' "who had a file open doesn't hang"
ok "its programs write" wait_for 10 cp "$O/f" "$O/copy"
ok "a reload is as ever" cluster restart 2
is "$(grep -c remounting "$DIR/2/log")" 1 "under the same mount"
done_testing
