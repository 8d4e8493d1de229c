# fleet.sh: the machines of an autoscaling group.  Source it after lib.sh.
#
# Host I of the cluster is the disposable observer aI.  Such names come before those of the
# permanent hosts, and so fill the first ring of a rollout.
# shellcheck shell=bash disable=SC2154
# shellcheck source=tests/hosts/partitions.sh
. "$GOV_SRC/tests/hosts/partitions.sh"
declare -a services

fleet_up() {
	need_mounts
	need jq
	CLUSTER_CONF='write_timeout_ms = 30000' cluster_up 3
	wait_for 6 has_newest_level
	fleet_token=$(gov invite --role observer --disposable --uses 999 --state "$(state 1)" \
	    2> /dev/null)
	install -d "$tmp/programs" "$(host 1)/config/web"
	install /dev/stdin "$tmp/programs/run" <<< $'#!/bin/sh\neval "$1"'
	echo 0 > "$(host 1)/config/web/site"
}
has_newest_level() {
	gov status --json --state "$(state 1)" | jq -e '.feature_level >= 12' > /dev/null
}
name_of() { sed -n 's/^name = //p' "$DIR/$1/govfs.conf"; }
is_in_state() { grep -qsxE "$2" "$(host 1)/nodes/$(name_of "$1")/state"; }

# start_services I: a step runner, whose programs find I in $NODE, and a reloader
start_services() {
	sync_host "$(host "$1")"
	NODE=$1 gov step --serve --programs "$tmp/programs" --mount "$(host "$1")" \
	    &>> "$DIR/$1/services" {tap_out}>&- {tap_err}>&- &
	services[$1]=$!
	gov reload --name web "$(host "$1")/config/web" -- \
	    cp "$(host "$1")/config/web/site" "$DIR/$1/loaded" \
	    &>> "$DIR/$1/services" {tap_out}>&- {tap_err}>&- &
	services[$1]+=" $!"
	wait_for 6 has_reloader "$1"
}
has_reloader() {
	gov sync --loaded "$(host 1)/config/web" --within 1ms --json |
	    jq -e --arg host "$(name_of "$1")" 'any(.reloaders[]; .host == $host)' > /dev/null
}

boot_node() { cluster start "$1" && wait_for 6 is_in_state "$1" online; }
add_node() {
	mkdir -p "$(host "$1")"
	gov join "$fleet_token" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" --name "a$1" \
	    --listen "127.0.0.1:$(free_port)" > /dev/null
	sed -i 's/^\[host\]/&\nlabels = web/' "$DIR/$1/govfs.conf"
	boot_node "$1"
}

processes_of() { cat "$DIR/$1"/{agent.pid,state.d/*.pid,pid} 2> /dev/null; }
# The cloud reclaims the machine.  Its processes are stopped first, so that none sees another end.
# shellcheck disable=SC2046,SC2086
kill_node() {
	kill -STOP ${services[$1]:-} $(processes_of "$1")
	kill -KILL ${services[$1]:-} $(processes_of "$1")
	[ -z "${services[$1]:-}" ] || wait ${services[$1]}
	services[$1]=''
} 2> /dev/null
stop_node() {
	local pid
	for pid in ${services[$1]:-} $(processes_of "$1"); do
		kill "$pid" && wait_for 6 is_dead "$pid"
	done
	services[$1]=''
}

# run COMMAND...: gov on the first host, with its output in $tmp/out
run() { gov "$1" --mount "$(host 1)" "${@:2}" &> "$tmp/out"; }
said() { like "$(cat "$tmp/out")" "$@"; }
works() { # DESCRIPTION COMMAND...
	run "${@:2}"
	local status=$?
	result "$status" "$1"
	[ "$status" = 0 ] || diag "$(cat "$tmp/out")"
}
