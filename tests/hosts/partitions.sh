# partitions.sh: what the long tests of partitions share.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154

partition() { gov partition --state "$(state 1)" "$@"; }
field() { partition list --json | jq -r "select(.name == \"$1\") | $2"; }
field_is() { [ "$(field "$1" "$2")" = "$3" ]; }
# runs_on NAME HOST...: exactly these hosts have the partition, and it is healthy
runs_on() {
	field_is "$1" '[(.hosts | map(.host[1:] + .state) | sort[]), .health] | join(" ")' \
	    "$(printf '%sup ' "${@:2}")ok"
}
host_state_is() { field_is "$1" ".hosts[] | select(.host == \"h$2\") | .state" "$3"; }
has_alarm() { gov health --json "$(host 1)" | grep -q "\"code\":\"$1\""; }
label() {
	sed -i "/^labels/d; s/^\[host\]/&\nlabels = ${*:2}/" "$DIR/$1/govfs.conf"
	cluster restart "$1"
	wait_for 5 grep -qx "$2" "$(host 1)/nodes/h$1/labels"
}
mount_of() { echo "$DIR/$1/gov.d/$2"; }
writes() { gov put "$1/config/probe" <<< "$RANDOM"; }
has_data() { [ "$(gov cat --strict "$(mount_of "$1" "$2")/config/data")" = precious ]; }
is_erased() { [ -z "$(find "$DIR/$1"/{state.d,gov.d} -name "$2*")" ]; }
is_dead() { ! grep -qs . "/proc/$1/cmdline"; }
crash() {
	local pid
	pid=$(cat "$DIR/$1.pid")
	kill -KILL "$pid" && wait_for 5 is_dead "$pid"
}
is_unwritable() { ! gov status --json --state "$1" | jq -e .writable > /dev/null; }
show_agents() { [ "$tap_failed" = 0 ] || diag "$(partition list; tail -n 20 "$DIR"/?/agent.log)"; }
has_problem() { field team .problem | grep -q "$1"; }
# partition_web NAME: starts the partition's web server on host 1, and prints a login link
partition_web() {
	local port
	port=$(free_port)
	printf '\n[host]\nweb = %s\n' "$port" >> "$DIR/1/clusters/$1.conf"
	kill -HUP "$(cat "$DIR/1/state.d/$1.pid")"
	wait_for 30 grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp &&
	    wait_for 30 writes "$(mount_of 1 "$1")" > /dev/null &&
	    gov web --state "$DIR/1/state.d/$1"
}
