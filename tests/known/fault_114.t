#!/usr/bin/env bash
# The first commit of a new file carries root's chown, but has only the writer's permissions.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2
install -d -o 4701 "$(host 1)/config/d"
sync_host "$(host 2)"

# save NAME before|after: root changes the owner before or after a user's close
save() {
	python3 - "$(host 1)/config/d/$1" "$(host 2)/config/d/$1" "$2" <<-'PY'
	import errno, os, sys
	path, remote, when = sys.argv[1:]
	os.seteuid(4701)
	f = open(path, 'wb', 0)
	f.write(b'new')
	if when == 'after':
	    f.close()
	os.seteuid(0)
	os.chown(path, 4702, -1)
	os.seteuid(4701)
	try:
	    f.close()
	    print(open(path).read(), os.stat(path).st_uid)
	except OSError as e:
	    os.getxattr(os.path.dirname(remote), 'gov.sync')
	    print(errno.errorcode[e.errno], 'exists' if os.path.exists(remote) else 'missing')
	PY
}
known_fault 114 "$(save a before)" 'EPERM missing' 'new 4702' 'the file has its content and owner'
is "$(save b after)" 'new 4702' 'the workaround: change the owner after the close'
done_testing
