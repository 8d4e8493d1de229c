# shellcheck shell=bash
# servers.sh: groups of etcd and ZooKeeper on this machine, for run and growth.
#
# A group is named by its program and its size: etcd3, zk1.  Its servers are numbered
# from 1, write below $tmp, and have their programs from tests/bench/peers.  They
# use the default durability: each write is on a majority's disks.

: "${src:?}" "${tmp=}"
declare -A at server # endpoints of a group; a server's process: server[etcd3.1]

free_port() {
	local port hex
	while :; do
		port=$((20000 + RANDOM % 12000))
		hex=$(printf ':%04X' "$port")
		grep -q "$hex " /proc/net/tcp || { echo "$port"; return; }
	done
}

# Each has a file with its command, a word a line.
etcd_conf() { # GROUP CLIENT-PORTS
	local group=$1 i=0 port all='' peer=()
	shift
	for port; do
		peer[++i]=http://127.0.0.1:$(free_port)
		all+=${all:+,}e$i=${peer[i]}
	done
	i=0
	for port; do
		i=$((i + 1))
		printf '%s\n' bench-etcd --name "e$i" --data-dir "$group/$i/data" \
		    --listen-client-urls "http://127.0.0.1:$port" \
		    --advertise-client-urls "http://127.0.0.1:$port" \
		    --listen-peer-urls "${peer[i]}" \
		    --initial-advertise-peer-urls "${peer[i]}" \
		    --initial-cluster "$all" --initial-cluster-state new \
		    --log-level error > "$tmp/$group/$i/command"
	done
}

zk_conf() { # GROUP CLIENT-PORTS
	local group=$1 i=0 port all='' jar classes=''
	shift
	for jar in zookeeper zookeeper-jute slf4j-api slf4j-simple; do
		classes+=/usr/share/java/$jar.jar:
	done
	for port; do
		i=$((i + 1))
		[ $# = 1 ] ||
		    all+="server.$i=127.0.0.1:$(free_port):$(free_port)"$'\n'
	done
	i=0
	for port; do
		i=$((i + 1))
		# Less than its 60 connections from one address would do, but here all are.
		printf '%s\n' tickTime=2000 initLimit=10 syncLimit=5 maxClientCnxns=0 \
		    admin.enableServer=false clientPortAddress=127.0.0.1 \
		    clientPort="$port" dataDir="/bench/$group/$i" \
		    "$all" > "$tmp/$group/$i/zoo.cfg"
		echo "$i" > "$tmp/$group/$i/myid"
		printf '%s\n' java -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
		    -cp "$classes" org.apache.zookeeper.server.quorum.QuorumPeerMain \
		    "$group/$i/zoo.cfg" > "$tmp/$group/$i/command"
	done
}

server_start() { # GROUP I
	local command
	mapfile -t command < "$tmp/$1/$2/command"
	# Not by a function: the process would be its shell.  In a session of its own, as a
	# service and as govfsd: the kernel shares processors by sessions (sched(7), autogroup).
	setsid "$src/tests/bench/peers" "$tmp" "${command[@]}" >> "$tmp/$1/$2/log" 2>&1 &
	server[$1.$2]=$!
}

# Gone, and no word about it from the shell.
server_stop() { # SIGNAL GROUP I
	kill "-$1" "${server[$2.$3]}" 2> /dev/null
	wait "${server[$2.$3]}" 2> /dev/null
}

group_pids() { # GROUP
	local i
	for ((i = 1; i <= ${1: -1}; i++)); do echo "${server[$1.$i]}"; done
}

# The loads of etcdbench.go and zkbench.c: client GROUP LOAD...
client() { timeout 600 "$src/tests/bench/peers" "$tmp" "${1%[0-9]}bench" "${@:2}"; }

hardware() {
	local cpu
	cpu=$(sed -n 's/([RT]M\?)//g; s/ Processor//; s/^model name.*: //p' /proc/cpuinfo | head -n 1)
	echo "$(nproc) ${cpu:-$(uname -m)} cores, Linux $(uname -r | cut -d . -f 1,2)," \
	    "$(findmnt -n -o FSTYPE -T "${BENCH_DIR:-/var/tmp}" | tail -n 1)"
}

# Without the commit: a release is measured before it gets its date.
govfs_version() { "$GOV_BUILD/govfsd" --version | sed -n '1s/^[^ ]* \([0-9.]*\).*/govfs \1/p'; }

peer_version() { # etcd | zk
	# shellcheck disable=SC2016
	case $1 in
	etcd) "$src/tests/bench/peers" "$tmp" bench-etcd --version | sed -n 's/^etcd Version:/etcd/p' ;;
	zk) "$src/tests/bench/peers" "$tmp" dpkg-query -W -f 'ZooKeeper ${source:Upstream-Version}' \
	    libzookeeper-java ;;
	esac
}

leader() { # GROUP: the number of who leads, once somebody does
	local i
	for i in {1..200}; do
		# shellcheck disable=SC2086
		client "$1" leader ${at[$1]} 2> /dev/null && return
		sleep 0.1
	done
	return 1
}

await_servers() { # GROUP
	local address end=$((SECONDS + 60))
	for address in ${at[$1]}; do
		until client "$1" get 0.1 linear "$address" > /dev/null 2>&1; do
			((SECONDS < end)) || { echo "$1: $address does not answer" >&2; return 1; }
			sleep 0.2
		done
	done
}

# A server of Java is itself after some ten thousand requests.
group_need() { # GROUP: made, led and warm, if it isn't yet
	local i port ports=()
	[ -z "${at[$1]:-}" ] || return 0
	for ((i = 1; i <= ${1: -1}; i++)); do
		port=$(free_port)
		ports+=("$port")
		at[$1]+="${at[$1]:+ }127.0.0.1:$port"
		mkdir -p "$tmp/$1/$i"
	done
	"${1%[0-9]}_conf" "$1" "${ports[@]}"
	for ((i = 1; i <= ${1: -1}; i++)); do server_start "$1" "$i"; done
	leader "$1" > /dev/null || { echo "$1 has no leader" >&2; return 1; }
	[ "${WARM:-}" != 0 ] || return 0
	# shellcheck disable=SC2086
	client "$1" put "${WARM:-5}" 64 3 ${at[$1]} > /dev/null
}

group_stop() { # GROUP
	local i
	for ((i = 1; i <= ${1: -1}; i++)); do server_stop TERM "$1" "$i"; done
}
