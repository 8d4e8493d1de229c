#!/usr/bin/env bash
# gov health names the processes that still run a program from before an upgrade.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need jq
make_tmp
install_programs() {
	install -D -t "$tmp/usr/bin" "$GOV_BUILD/gov"
	install -D -t "$tmp/usr/sbin" "$GOV_BUILD/govfsd"
}
health() { "$tmp/usr/bin/gov" health --state "$(state 1)" "$@"; }
install_programs
GOVFSD=$tmp/usr/sbin/govfsd patient_up 1 --no-mount
omits replaced 0 'at first, there is no such process' health

install_programs
like "$(health; echo "exit $?")" "OK*notice: *replaced: govfsd?$(cluster pid 1)?*exit 0" \
    'after an upgrade, a notice names the daemon'
is "$(health --json | jq -r '.notices[].code')" program-replaced 'also in JSON'
omits "govfsd.$(cluster pid 1)]" 0 'the programs of another installation do not count' \
    gov health --state "$(state 1)"
cluster restart 1
omits replaced 0 'a reload ends the notice' health
done_testing
