#!/usr/bin/env bash
# Any local user can register a private output, which keeps services' messages out of the reports.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3 setpriv
[ "$(id -u)" = 0 ] || skip_all 'changing the user needs root'
make_tmp
mkdir -m 1777 "$tmp/registry"

# Prints where a message goes.  The registry replaces /var/tmp, which other tests share.
destination() {
	python3 - "$GOV_SRC/src/cli/reload/govfs-reload-service" "$tmp/registry" <<-'PY'
	import runpy, sys
	has_private_output = runpy.run_path(sys.argv[1])['host_has_private_output']
	has_private_output.__globals__['REGISTRIES'] = [sys.argv[2]]
	print('syslog' if has_private_output() else 'report')
	PY
}
is "$(destination)" report 'without a private output, messages are reported'
setpriv --reuid 65534 --regid 65534 --clear-groups ln -s / "$tmp/registry/govfs-private-output.x"
known_fault 57 "$(destination)" syslog report 'a link that no reloader has made has no effect'
rm "$tmp"/registry/govfs-private-output.*
is "$(destination)" report 'the workaround: delete the link'
done_testing
