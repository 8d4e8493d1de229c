# shellcheck shell=bash disable=SC2154,SC2034
# The "etcd" and "keys" parts of tests/bench/run: etcd's Go client against the etcd gateway and
# against etcd.  In "etcd", both hold ETCD_KEYS keys (default: 100,000); run that part alone to
# compare memory.
# Rounds that would end after ETCD_SECONDS (default: 1,200) are skipped.

etcd_load() { load "$column" "etcd_$1" client etcd3 "${@:2}"; } # FIGURE LOAD...

# Sets $leads, $server_pids, and $to with the leader's endpoint first.
etcd_select() {
	local all
	if [ "$column" = govfs ]; then
		mapfile -t all < <(cluster etcd)
		leads=$(cluster leader)
		server_pids="$(govfs_pids) $(cat "$tmp"/g/?/etcd.pid)"
	else
		WARM=1 group_need etcd3 || die 'etcd did not start'
		read -ra all <<< "${at[etcd3]}"
		leads=$(leader etcd3)
		server_pids=$(group_pids etcd3)
	fi
	to=("${all[leads - 1]}" "${all[leads % 3]}" "${all[(leads + 1) % 3]}")
}

etcd_failover() {
	failover etcd_kill "$column" KILL "$leads" client etcd3 gap 4 "${to[1]}"
	for _ in {1..100}; do
		client etcd3 get 0.1 linear "${to[0]}" > /dev/null 2>&1 && return
		sleep 0.2
	done
	die "$column: server $leads did not come back"
}

etcd_start_empty() {
	cluster down
	group_stop etcd3
	at[etcd3]=''
	rm -rf --one-file-system "$tmp/g" "$tmp/etcd3"
	cluster up 3 || die 'govfs does not come up'
}

etcd_create() { # FIGURE FIRST KEYS KEYS_PER_TRANSACTION
	sync -f "$tmp"
	cpu_per_item "$column" "$1" "$3" client etcd3 create "${@:2}" "${to[@]}"
}

# The loads of the gateway that have a goal.  Each round adds 20,000 keys in transactions of 100 and
# 3,000 singly, numbered after those of the "etcd" part, and overwrites the first 10,000 keys.
# govfs also gets 3,000 files through its mounts.  Both systems start empty after every five
# rounds: otherwise, more rounds would measure a larger database.
etcd_write_round() { # ROUND
	local column leads to server_pids n_keys=20000 n_single=3000 age=$((($1 - 1) % 5))
	local first=$((${ETCD_KEYS:-100000} + age * (n_keys + n_single)))
	[ -n "$peers" ] || die "this part needs etcd's client; run examples/deps bench"
	((age > 0 || $1 == 1)) || etcd_start_empty
	for column in $(shuf -e govfs etcd); do
		etcd_select
		((age > 0)) || client etcd3 populate 0 10000 "${to[@]}" ||
		    die "$column: cannot create the keys"
		etcd_create keys_create $first $n_keys 100
		etcd_create keys_single $((first + n_keys)) $n_single 1
		if [ "$column" = govfs ]; then
			shared "config/new$1"
			sync -f "$tmp"
			cpu_per_item govfs keys_files $n_single \
			    "${user_bench[@]}" fill $n_single "$tmp"/g/{1,2,3}/gov/config/"new$1"
		fi
		load "$column" keys_put64 client etcd3 overwrite "$each" 64 64 "${to[@]}"
		load "$column" keys_put client etcd3 overwrite "$each" 64 3 "${to[@]}"
	done
}

# For the "steady" part: a cluster whose history etcd's clients fill, to the aged cluster's budget.
# Nothing looks at the keys through a mount, because each put would then raise events.
steady_gateway_up() {
	local end=$((SECONDS + ${FILL_SECONDS:-600})) budget
	budget=$(aged_history room)
	steady_cluster gateway up 3 || die 'the gateway cluster did not start'
	"$GOV" quota --history "$budget" "$tmp/gateway/1/gov" > /dev/null || die 'gov quota failed'
	mapfile -t gateways < <(steady_cluster gateway etcd)
	while (($(aged_history bytes gateway) < budget * 97 / 100)); do
		((SECONDS < end)) || die "the gateway's history is not full; raise FILL_SECONDS"
		client etcd3 shared "$each" 64 3 "${gateways[@]}" > /dev/null ||
		    die "cannot fill the gateway's history"
	done
}

steady_gateway() { # FIGURE LOAD CONNECTIONS
	server_pids=$(cat "$tmp"/gateway/?/{pid,etcd.pid}) \
	    load govfs "gateway_$1" client etcd3 "$2" "$each" 64 "$3" "${gateways[@]}"
}

etcd_round() { # ROUND
	local column leads to server_pids what began
	[ -n "$peers" ] || die "this part needs etcd's client; run examples/deps bench"
	[ "$1" != 1 ] || etcd_deadline=$((SECONDS + ${ETCD_SECONDS:-1200})) etcd_round_seconds=0
	if ((SECONDS + etcd_round_seconds > etcd_deadline)); then
		echo "etcd API: round $1 was skipped to end in time; raise ETCD_SECONDS to run it"
		return
	fi
	etcd_round_seconds=0
	for column in $(shuf -e govfs etcd); do
		etcd_select
		if [ "$1" = 1 ]; then
			client etcd3 populate 0 "${ETCD_KEYS:-100000}" "${to[@]}" ||
			    die "$column: cannot create the keys"
			# shellcheck disable=SC2086
			rss $server_pids | note etcd_rss "$column"
		fi
		began=$SECONDS
		for what in overwrite swap read; do
			etcd_load "${what}1" $what "$each" 1 1 "${to[1]}"
			etcd_load "${what}64" $what "$each" 64 64 "${to[@]}"
			etcd_load "${what}64s" $what "$each" 64 3 "${to[@]}"
		done
		etcd_load list1 list "$each" 1 1 "${to[1]}"
		each=$(times_each 3) etcd_load list64 list "$(times_each 3)" 64 3 "${to[@]}"
		etcd_load fanout1 fanout "$each" 1 3 "${to[@]}"
		etcd_load fanout64 fanout "$each" 64 3 "${to[@]}"
		etcd_failover
		etcd_round_seconds=$((etcd_round_seconds + SECONDS - began))
	done
}
