#!/usr/bin/env bash
# examples/restart-units reaches every unit that runs a program.  deploy/guides.t and
# deploy/partitions_long.t run it under systemd; here, a script records the calls.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
export CALLS=$tmp/calls PATH=$tmp:$PATH
install /dev/stdin "$tmp/systemctl" <<'END'
#!/bin/bash
case $1 in
list-units) printf '%s loaded active\n' "${@:5}" | sed 's/\*/x/' ;;
show) [ "$5" = "${BUSY:-}" ] && echo "$BUSY_PID" || echo 0 ;;
*) echo "${0##*/} $*" >> "$CALLS"; [ "$*" != "${FAILING:-}" ] ;;
esac
END
cp "$tmp/systemctl" "$tmp/deb-systemd-invoke"
cp "$tmp/systemctl" "$tmp/systemd-run"
restart_units() { : > "$CALLS"; "$GOV_SRC/examples/restart-units" "$@"; }

ok 'the script succeeds' restart_units
for file in $(grep -L '^Type=oneshot' "$GOV_SRC"/examples/systemd/govfs*.service.in) govfs-doors@.service; do
	unit=$(basename "${file/@/@x}" .in)
	[ "$unit" = govfs.service ] ||
	    ok "it restarts $unit if that runs" grep -qx "systemctl try-restart $unit" "$CALLS"
done
is "$(head -n 3 "$CALLS" | cut -d ' ' -f 2- | xargs)" \
    'daemon-reload reload govfs.service reload govfs@x.service' 'the daemons are reloaded first'

FAILING='reload govfs.service' exits 1 'a failed reload is a failure' \
    restart_units deb-systemd-invoke 2> /dev/null
ok "the other units are restarted all the same, by Debian's wrapper" \
    grep -qx 'deb-systemd-invoke restart govfs-partitions.service' "$CALLS"
nok 'but not the gateways of that daemon' grep -q 'restart govfs-doors.service' "$CALLS"

# This shell has a child, like a unit whose command is running the upgrade.
for unit in govfs-steps.service govfs-reload@x.service; do
	BUSY=$unit BUSY_PID=$$ restart_units systemctl
	omits "^systemctl try-restart $unit" 0 "$unit is not killed during a command" cat "$CALLS"
	ok 'but restarted afterwards' grep -q "kill -0 $$ || systemctl try-restart .$unit" "$CALLS"
done
done_testing
