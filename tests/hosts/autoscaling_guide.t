#!/usr/bin/env bash
# The install guide's token for autoscaling groups: after a machine is destroyed, no operator has to
# act.  fleet.t covers disposable hosts in depth.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need jq
CLUSTER_CONF='write_timeout_ms = 30000' cluster_up 1
A=$(host 1)
mkdir "$A/config/app"

run_on() { GOV_STATE=$(state 1) bash -ec "$2"; }
follow install.md 'Join hosts automatically'
followed_all install.md 'Join hosts automatically'

# boot I: a new machine from the image, always with the same name.
boot() {
	mkdir -p "$(host "$1")"
	printf '[host]\nname = web1\nlisten = 127.0.0.1:%s\n' "$(free_port)" > "$DIR/$1/govfs.conf"
	"$GOVFSD" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --join-file "$tmp/guide.token" \
	    "$(host "$1")" &> "$DIR/$1/log" {tap_out}>&- {tap_err}>&- &
	echo $! > "$DIR/$1/pid"
	disown
	wait_for 9 grep -qs '^ok' "$(host "$1")/.gov/health"
}
start_reloader() {
	gov reload --name app "$(host "$1")/config/app" -- true &> /dev/null \
	    {tap_out}>&- {tap_err}>&- &
}
deploy() { gov put "$A/config/app/conf" <<< "$1" && gov sync --loaded "$A/config/app" --json; }
reaches_both() { deploy "$RANDOM" | jq -se '.[-1].reloaders | length == 2'; }

start_reloader 1
ok 'a machine joins at its first boot' boot 2
start_reloader 2
reloader=$!
ok 'a deployment reaches it' wait_for 9 reaches_both > /dev/null

# The reloader is stopped first, so that it cannot report its own end.
disown $reloader
kill -STOP $reloader && cluster kill 2
kill -KILL $reloader
wait_for 15 grep -q lost "$A/nodes/web1/state"
ok 'after its loss, a deployment succeeds' deploy last &> /dev/null
ok 'the cluster is healthy' wait_for 6 gov health "$A" > /dev/null
ok 'a new machine with its name joins' boot 3
done_testing
