#!/usr/bin/env bash
# gov init and gov join end with the host's health, and name a unit that failed.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
patient_up 1 --no-mount
cd "$tmp" || exit
install -D /dev/stdin bin/systemctl <<'END'
#!/bin/bash
[ "$2" = start ] || exit 0
[ "$UNIT" = works ] || exit 1
"$GOVFSD" --no-mount > log 2>&1 &
echo $! > pid
until gov status --json 2> /dev/null | grep -q '"writable":true'; do
	[ $SECONDS -lt 60 ] || exit 1
	sleep 0.1
done
END
# on_new_machine works|fails|absent GOV-ARGUMENT...: sets $outcome to the status and the errors.
on_new_machine() {
	UNIT=$1 PATH=$tmp/bin:$PATH unshare -m sh -ec '
	    for dir in /etc /var/lib /run; do mount -t tmpfs none $dir; done
	    [ "$UNIT" = absent ] || mkdir -p /run/systemd/system
	    exec gov "$@"' - "${@:2}" --name "$1" --listen "127.0.0.1:$(free_port)" \
	    > out 2> err {tap_out}>&- {tap_err}>&-
	outcome="$?: $(cat err)"
	[ "$1" != works ] || kill "$(cat pid)"
}
invite() { gov invite --role observer --uses 3 --state "$(state 1)" > token; }

on_new_machine works init
like "$outcome" '0: gov: health: [OW]*' 'init prints the health on standard error'
is "$(cut -d ' ' -f 1 out | xargs)" 'cluster member state' 'its standard output has no more'
on_new_machine absent init
like "$outcome" '0: *govfsd is not running; start it*' 'init succeeds without systemd'
on_new_machine fails init --json
like "$outcome" '1: *journalctl -u govfs.service*host is set up*' 'init names a failed unit'
is "$(jq -s '.[0].changed' out)" true 'and still prints its result'

wait_for 5 invite
on_new_machine works join "$(< token)"
like "$outcome" '0: gov: health: [OW]*' 'join prints the health on standard error'
like "$(cat out)" 'host works has joined *; the tree is mounted' 'its standard output has no more'
on_new_machine fails join "$(< token)"
like "$outcome" '1: *journalctl -u govfs.service*host is set up*' 'join names a failed unit'
done_testing
