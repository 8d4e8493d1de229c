#!/usr/bin/env bash
# F10: as on a disk, permission to finish a save is decided at the open.  Rules still bind.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
SAFETY_HOSTS=2
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3 setfacl

# during SETUP REDIRECTION COMMAND: root runs the command while user 4701 writes the file f of a new
# directory.  Prints the owner and content that another host then has.
during() (
	fresh "d$tap_n" && cd "$d" && chown 4701 . && eval "$1" > /dev/null || exit
	coproc as 4701 4701 bash -c "{ echo [1; echo >&3; read -r; echo ]; } 3>&1 $2 f" 2> /dev/null
	job=$COPROC_PID there=$(host 2)/config/d$tap_n
	read -r <&"${COPROC[0]}"
	sync_host "$(host 2)"
	eval "$3" > /dev/null || echo 'the command has failed'
	echo >&"${COPROC[1]}"
	wait "$job"
	sync_host "$(host 2)"
	if [ -e "$there/f" ]; then stat -c %u "$there/f" | cat - "$there/f" | xargs; else echo none; fi
)
old='echo 0 > f && chown 4701 f'
shared='echo 0 > f && chmod 666 f'
roots='chown 0 . && setfacl -m u:4701:rwx .'

is "$(during : '>' 'chown 4702 . f')" '4702 [1 ]' "F10: a new file outlasts its directory's chown"
is "$(during : '>' 'chmod 555 .')" '4701 [1 ]' "and the chmod of its writer's directory"
is "$(during 'gov attr . gov.check json' '>' 'chown -R 4702 .')" '4702 [1 ]' 'also if validated'
is "$(during 'gov attr . gov.lifetime ttl=1h' '>' 'chgrp 4709 f')" '4701 [1 ]' 'or below a TTL'
is "$(during "$old" '>' 'chown 4702 f')" '4702 [1 ]' 'F10: an overwrite outlasts a chown'
is "$(during "$old" '>>' 'chown 4702 f')" '4702 0 [1 ]' 'so does an append'
is "$(during "$shared" '>' 'chmod 644 "$there/f"')" '0 [1 ]' "and another host's chmod"
is "$(during "$roots" '>' 'setfacl -b .')" none 'a user whose access is revoked gains no new file'
is "$(during "$old" '>' 'gov freeze -m test "$d"')" '4701 0' 'F9: a freeze stops an open descriptor'
is "$(during "$old" '>' 'gov attr . gov.approve 1')" '4701 0' 'so does an approval rule'

fresh temporary && chown 4701 "$d"
is "$(python3 - "$d" <<'PY'
import os, sys, tempfile
os.seteuid(4701)
fd, path = tempfile.mkstemp(dir=sys.argv[1])
os.fchmod(fd, 0o644)
os.write(fd, b'new')
os.seteuid(0)
os.chown(path, 4702, -1)
os.close(fd)
print(open(path).read(), os.stat(path).st_uid, oct(os.stat(path).st_mode))
PY
)" 'new 4702 0o100644' "F10: a file from mkstemp(3) keeps its content and mode after root's chown"

fresh restricted && chown 4701 "$d" && (cd "$d" && eval "$old") && sync_host "$(host 2)"
exec 8> "$(host 2)/config/restricted/f" && echo new >&8
GOV_STATE=$DIR/1/state gov member allow h2 config/elsewhere > /dev/null && sync_host "$(host 2)"
exec 8>&-
is "$(gov cat --strict "$d/f")" 0 "a host's restriction stops an open descriptor"
done_testing
