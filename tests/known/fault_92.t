#!/usr/bin/env bash
# A user changes the group of a file whose new content is still in its buffer.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3
patient_up 2
here=$(host 1)/config/f there=$(host 2)/config/f

# save before|after: prints what another host reads after a chgrp before or after the close.
save() {
	echo old > "$here" && chown 4701:4701 "$here" && chmod 640 "$here" && sync_host "$(host 2)"
	python3 - "$here" "$there" "$1" <<-'PY'
	import os, sys
	here, there, when = sys.argv[1:]
	os.setgroups([4709]); os.setgid(4701); os.setuid(4701)
	with open(here, 'w') as f:
	    f.write('new')
	    if when == 'after':
	        f.close()
	    os.chown(here, -1, 4709)
	    os.getxattr(there, 'gov.sync')
	    print(open(there).read() or 'empty')
	PY
}
known_fault 92 "$(save before)" empty old 'other hosts keep the old content until the close'
is "$(save after)" new 'the workaround: change the group after the close'
done_testing
