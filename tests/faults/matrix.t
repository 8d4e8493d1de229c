#!/usr/bin/env bash
# O6: one sick host stops neither the programs on other hosts nor clients that know all gateways.
# What its own dead programs held is freed.
#
#   matrix.t [--auth] [VICTIM | VICTIM:FAULT]...
#
# VICTIM is leader, voter (the upstream host of an observer) or relay (an observer that is the
# upstream host of another one).  inject.sh lists the faults.  --auth makes all clients log in.
# shellcheck disable=SC2154
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/nacos/isolate.sh"
. "$GOV_SRC/tests/etcd/helpers.sh"
. "$GOV_SRC/tests/faults/inject.sh"
. "$GOV_SRC/tests/faults/victim.sh"
need etcdctl flock setfattr
/usr/bin/python3 -c 'import kazoo, puresasl' 2> /dev/null ||
    skip_all "needs python3-kazoo and python3-pure-sasl"

TTL=20 # of sessions, leases and heartbeats, in seconds
login=() rows=() clients=() row=0
[ "${1:-}" != --auth ] || { login=(app app-password); shift; }
[ $# -gt 0 ] || set -- leader:disk_hung voter:suspended
for arg; do
	if [[ $arg = *:* ]]; then rows+=("$arg"); else rows+=("${FAULTS[@]/#/$arg:}"); fi
done
# An observer that stops cleanly raises no alarm, by design.
rows=("${rows[@]/relay:stopped/relay:killed}")
hosts=(1 2 3 4)
[[ $* != *relay* ]] || hosts+=(5)
declare -A port=([zookeeper]=218 [etcd]=237 [apollo]=808 [nacos]=884) # and the host's number

# ---- the cluster ----

addresses() { # PROTOCOL PREFIX HOST...
	printf "${2}127.0.0.1:${port[$1]}%s\n" "${@:3}" | paste -s -d ,
}

# The gateways listen outside their hosts' networks, so clients can still reach a host that is
# cut off from its peers.
gateway_settings() { # HOST
	local protocol
	echo '[doors]'
	for protocol in "${!port[@]}"; do echo "$protocol = $(addresses "$protocol" '' "$1")"; done
	echo "apollo_members = $(addresses apollo http:// "${hosts[@]}")"
	[ -z "${login[*]}" ] ||
	    printf '%s\n' {zookeeper,etcd,nacos}'_auth = password' "sasl_passwords = $tmp/passwords"
}

set_up() {
	local i top
	faults_up ${#hosts[@]}
	CLUSTER_CONF="session_ttl_ms = ${TTL}000" cluster_up 3
	for i in "${hosts[@]:3}"; do quiet cluster add observer; done
	states_on_disks "${hosts[@]}"
	trap faults_down EXIT
	top=$(host 1)
	mkdir -p "$top"/{etcd,zk,apollo/bank/default,nacos/{config,naming}/public/DEFAULT_GROUP}
	if [ -n "${login[*]}" ]; then
		chown -R 4001 "$top"/{etcd,zk,nacos/*}
		quiet gov account --state "$(state 1)" add app --uid 4001 <<< app-password
		install -m 600 /dev/stdin "$tmp/passwords" <<< app:app-password
		echo secret > "$top/apollo/bank/%secrets"
		export ETCDCTL_USER=app:app-password
	fi
	for i in "${hosts[@]}"; do gateway_settings "$i" >> "$DIR/$i/govfs.conf"; done
	for i in "${!port[@]}"; do quiet cluster "$i" || bail_out "no $i gateway"; done
	cd "$tmp" || exit
}

upstream_of() {
	jq -er --arg name "h$1" '.hosts[] | select(.host == $name).feeder[1:]' \
	    "$(host "$1")/.gov/snapshot"
}
follows_a_voter() { victim=$(upstream_of 4) && ((victim <= 3 && victim != $(cluster leader))); }
avoids_victim() { [[ $(upstream_of "$1") = [^$victim] ]]; }
follows_relay() { [ "$(upstream_of 5)" = 4 ] && quiet gov sync "$(host 5)"; }

# Sets $victim, the other hosts in $healthy, and $top to the mount of a healthy voter.
choose_victim() {
	case $1 in
	leader) victim=$(cluster leader) ;;
	voter) wait_for 10 follows_a_voter ;;
	relay)
		victim=4
		drop_packets 5 input 'ip saddr != 10.7.7.4'
		wait_for 10 follows_relay
		pass_packets 5
		;;
	*) bail_out "unknown victim $1" ;;
	esac
	read -ra healthy <<< "${hosts[*]/$victim/}"
	top=$(host "${healthy[0]}")
}

names_victim() { # [ALARM]
	gov health --json --state "$(state "${healthy[0]}")" |
	    jq -e --arg host "h$victim" --arg code "^${1:-.*}\$" \
	    'any(.findings[]; .host == $host and (.code | test($code)))' > /dev/null
}
# An observer has no log, so it seldom waits for its disk.
current_or_named() { names_victim || quiet timeout 5 gov sync --state "$(state "$victim")"; }
# Space is reserved in advance, so a full disk takes effect only after more data.
uses_reserve() {
	head -c 1000000 /dev/urandom | gov put "$top/config/large" && names_victim disk
}
is_healthy() { quiet gov health --state "$(state "$1")"; }
# The watchdog ends a daemon whose event loop waits for the disk, and systemd would restart it.
recovers() { # FAULT
	[[ $1 != @(stopped|killed|disk_hung) ]] || quiet cluster pid "$victim" || cluster start "$victim"
	is_healthy "$victim"
}

# ---- the users ----

launch() { # NAME COMMAND...
	: > "$1"
	HOME=$tmp "${@:2}" > "$1" 2> "$1.err" &
	clients+=($!)
}
ttl_file() { touch "$1" && quiet gov ttl "$1" "${TTL}s"; }
has_lines() { (($(wc -l < "$1") >= $2)); }
continues() { wait_for 6 has_lines "$1" $(($(wc -l < "$1") + 2)) || ! diag "$(tail "$1.err")"; }
publish_nacos() { echo "$1" > "$top/nacos/config/public/DEFAULT_GROUP/app.yaml"; }
publish_apollo() { echo "v=$1" > "$top/apollo/bank/default/application.properties"; }
apollo_has() { wait_for 10 grep -qx "$1" apollo || ! diag "$(tail apollo.err)"; }
has_stopped() { ! quiet cluster pid "$victim"; }
instance() { stat -c %i "$top/nacos/naming/public/DEFAULT_GROUP/web/127.0.0.1:$row@DEFAULT"; }
etcd_puts() { for _ in $(seq "$1"); do ETCDCTL_COMMAND_TIMEOUT=5s put /key v || return; done; }

# Each client gets the victim's address first.
start_users() {
	local i order=("$victim" "${healthy[@]}")
	publish_nacos "before$row"
	publish_apollo "before$row"
	for i in "${healthy[0]}" "${healthy[-1]}"; do
		ttl_file "$(host "$i")/status/$row.$i"
		launch "mount$i" python3 "$GOV_SRC/tests/faults/mount_user.py" \
		    "$(host "$i")"/{locks,status}/"$row.$i"
	done
	ETCDCTL_ENDPOINTS=$(addresses etcd '' "${order[@]}")
	export ETCDCTL_ENDPOINTS
	launch etcd etcdctl lock --ttl $TTL "/lock$row"
	launch zookeeper /usr/bin/python3 "$GOV_SRC/tests/faults/zookeeper_client.py" \
	    "$(addresses zookeeper '' "${order[@]}")" "row$row" "${login[@]}"
	launch nacos node "$GOV_SRC/tests/nacos/client.js" grpc "$row" \
	    "$(addresses nacos '' "${order[@]}")" "${login[@]}"
	launch apollo node "$GOV_SRC/tests/apollo/clients.js" @lvgithub/ctrip-apollo-client \
	    "$(addresses apollo '' "${healthy[0]}")"
	for i in "mount${healthy[0]}" "mount${healthy[-1]}" etcd zookeeper apollo; do
		wait_for 10 test -s "$i" || bail_out "$i: $(tail "$i.err")"
	done
	wait_for 10 grep -q ^published nacos || bail_out "nacos: $(tail nacos.err)"
	sync_host "$top"
	registration=$(instance)
}

check_users() { # LABEL FAULT
	local i
	for i in "${healthy[0]}" "${healthy[-1]}"; do
		ok "O6: $1: host $i keeps its lock and heartbeat, and no write fails" \
		    continues "mount$i"
	done
	ok "$1: the ZooKeeper client writes in the same session" continues zookeeper
	ok "$1: the Apollo client gets a change" apollo_has "during$row"
	ok "$1: the Nacos client gets a change" wait_for 10 has_latest nacos config "during$row"
	is "$(instance)" "$registration" "$1: and has kept its registration"
	# etcd's client keeps using a member that accepts connections but cannot commit.
	if [[ $2 = @(stopped|killed|suspended|disk_slow) ]]; then
		ok "$1: all etcd puts succeed" etcd_puts 6
		nok "$1: the etcd client has kept its lock" is_missing "$(head -n 1 etcd)"
	else
		ok "$1: an etcd put succeeds when it is repeated" wait_for 10 etcd_puts 1
	fi
}

run_row() { # VICTIM:FAULT
	local fault=${1#*:}
	row=$((row + 1)) clients=()
	choose_victim "${1%:*}"
	start_users
	start_victim_programs "$victim" "${healthy[0]}" $TTL
	begin_fault "$fault" "$victim" "$(cluster pid "$victim")"
	[ "$fault" != disk_full ] || wait_for 10 uses_reserve
	kill_victim_programs
	# Whatever has not been renewed during the fault expires before this file.
	ttl_file "$top/status/timer"
	publish_nacos "during$row"
	# This client does not repeat a failed fetch, so it loses a change whose server stops between
	# the notification and the fetch.
	[ "$fault" != stopped ] || wait_for 10 has_stopped
	publish_apollo "during$row"
	wait_for 10 test ! -e "$top/status/timer"
	if [[ $1 = relay:disk_@(hung|slow) ]]; then
		ok "$1: host $victim stays current, or health names it" wait_for 5 current_or_named
	else
		ok "$1: health names host $victim" wait_for 5 names_victim
	fi
	[ "$fault" != disk_full ] || ok "$1: the observer has another upstream host" \
	    wait_for 5 avoids_victim "${healthy[-1]}"
	check_users "$1" "$fault"
	check_victim_programs "$1"
	[[ $1 != @(voter|relay):disk_full ]] || check_service "$1"

	end_fault
	kill "${clients[@]}" 2> /dev/null
	ok "$1: host $victim recovers" wait_for 10 recovers "$fault"
	[ "$fault" != disk_full ] || check_sick_waiter "$1"
	stop_victim_programs
	wait_for 10 is_healthy "${healthy[0]}"
	cluster ready
}

set_up
for each in "${rows[@]}"; do run_row "$each"; done
ok "all hosts have the same tree" wait_for 10 same "${hosts[@]}"
done_testing
