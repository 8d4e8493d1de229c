# harness.sh: what the tests of tests/frameworks need in addition to lib.sh.
#
# Sourcing it moves the test to a network namespace of its own, so that ports can be fixed, and
# starts three hosts.  $gov is the mount of a running host, and $built is the folder with the test's
# downloads and compiled programs.  The current directory is $tmp.
# shellcheck shell=bash disable=SC2034

if [ -z "${FRAMEWORK_ISOLATED:-}" ] && unshare --net true 2> /dev/null; then
	FRAMEWORK_ISOLATED=1 exec unshare --net "$0"
fi
# shellcheck source=tests/lib.sh
. "$(dirname "$0")/../../lib.sh"
need_mounts
[ -n "${FRAMEWORK_ISOLATED:-}" ] || skip_all 'needs a network namespace'

here=$(cd "$(dirname "$0")" && pwd)
built=${GOV_DEBIANS:-/var/cache/govfs-debian}/frameworks/${here##*/}
JVM=(-Xmx768m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto -XX:-UsePerfData
    -Dfile.encoding=UTF-8 --add-opens=java.base/java.lang=ALL-UNNAMED)
export GOV_DEADLINES=0 no_proxy='*'
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
protocols=() killed_host=''

# ---- hosts and gateways ----

select_host() {
	gov=$(host "$1") GOV_STATE=$(state "$1")
	export GOV_STATE
}

# open_gateways PROTOCOL PORT [SETTING...]: host I listens on 127.0.0.I.  Sets $servers.
open_gateways() {
	local i
	for i in 1 2 3; do
		printf '%s\n' '[doors]' "$1 = 127.0.0.$i:$2" "${@:3}" >> "$(cluster conf $i)"
	done
	cluster "$1" > /dev/null || give_up "the $1 gateways do not start"
	protocols+=("$1") servers=127.0.0.1:$2,127.0.0.2:$2,127.0.0.3:$2
}

# Opens Nacos gateways that require a login.  The account $user may register instances.
open_nacos_with_login() {
	open_gateways nacos 8848 'nacos_auth = password'
	user=shop password=correct-horse-battery uid=4001
	mkdir -p "$gov/nacos/naming"
	gov account add $user --uid $uid <<< $password > /dev/null || give_up 'no account'
	gov access grant $uid read "$gov/nacos" > /dev/null || give_up 'no grant'
	gov access grant $uid write "$gov/nacos/naming" > /dev/null || give_up 'no grant'
}

put() { mkdir -p "$(dirname "$gov/$1")" && printf '%b\n' "$2" > "$gov/$1"; } # PATH TEXT

# ---- faults ----

FAULTS=(kill_leader restart_gateways)

# The host stays down until the next fault, so the clients of its gateway must move.
kill_leader() {
	killed_host=$(cluster leader) || give_up 'there is no leader'
	cluster kill "$killed_host" || give_up 'the leader does not die'
	cluster ready 120 || give_up 'the other hosts accept no writes'
	select_host $((killed_host % 3 + 1))
}

restart_killed_host() {
	[ -z "$killed_host" ] || cluster start "$killed_host" || give_up 'the host does not start'
	killed_host=''
	cluster ready 120 || give_up 'the cluster accepts no writes'
}

has_exited() { ! grep -qs . "/proc/$1/cmdline"; }

# restart_gateways [HOST...]: kills these hosts' gateways at once (default: all), and starts them.
# shellcheck disable=SC2120
restart_gateways() {
	local protocol i pids pid
	[ $# != 0 ] || set -- 1 2 3
	restart_killed_host
	for protocol in "${protocols[@]}"; do
		cluster "$protocol" > /dev/null || give_up "a $protocol gateway is down"
		pids=()
		for i; do pids+=("$(< "$DIR/$i/${protocol/zookeeper/doors}.pid")"); done
		kill -KILL "${pids[@]}" || give_up "a $protocol gateway cannot be killed"
		for pid in "${pids[@]}"; do wait_for 5 has_exited "$pid"; done
		cluster "$protocol" > /dev/null || give_up "the $protocol gateways do not restart"
	done
}

# For programs that use the mount, this takes the place of a gateway restart.
reload_hosts() {
	local i
	restart_killed_host
	for i in 1 2 3; do cluster restart $i || give_up "host $i does not reload"; done
	cluster ready 120 || give_up 'the cluster accepts no writes'
}

# ---- programs ----

# java_for PROFILE NAME: sets $java to the command for a JVM with the home directory NAME.
java_for() { java=(java "${JVM[@]}" -Duser.home="$tmp/$2" -cp "$(< "$built/$1.path")"); }

# start_java PROFILE NAME ARGUMENT...: the output goes to NAME.log.  Sets $pid.
start_java() {
	java_for "$1" "$2"
	"${java[@]}" "${@:3}" >> "$tmp/$2.log" 2>&1 {tap_out}>&- {tap_err}>&- &
	pid=$!
}

kill_programs() { { kill -KILL "$@" && wait "$@"; } 2> /dev/null || :; } # PID...

# drive NAME COMMAND...: runs a program that has its own checks.  It prints "ok TEXT" and
# "not ok TEXT", and must exit with 0.  After "fault NAME", it reads a line, which it gets when the
# fault has happened.
drive() {
	local line from to program
	mkfifo "$tmp/$1".{in,out}
	"${@:2}" < "$tmp/$1.in" > "$tmp/$1.out" 2>> "$tmp/$1.log" {tap_out}>&- {tap_err}>&- &
	program=$!
	exec {to}> "$tmp/$1.in" {from}< "$tmp/$1.out"
	while read -r -u "$from" line; do
		case $line in
		'ok '*) result 0 "$1: ${line#ok }" ;;
		'not ok '*) result 1 "$1: ${line#not ok }" ;;
		'fault kill_leader' | 'fault restart_gateways' | 'fault reload_hosts')
			"${line#fault }" {to}>&- {from}<&-
			echo >&"$to" ;;
		*) echo "$line" >> "$tmp/$1.log" ;;
		esac
	done
	exec {to}>&- {from}<&-
	wait $program || give_up "$1 exits with status $?"
}

get() { curl -s -m 30 "http://127.0.0.1:$1" "${@:2}"; } # PORT/PATH CURL-OPTION...

# ---- checks ----

give_up() {
	diag "$(find "$tmp" -maxdepth 1 -name '*.log' -exec tail -v -n "${LOG_LINES:-15}" {} + |
	    cut -c -300)"
	bail_out "$@"
}

# becomes WANT DESCRIPTION COMMAND...: repeats the command until it prints WANT.  Later steps depend
# on it, so a failure ends the test.  The limit allows for a JVM's start on a busy machine.
becomes() {
	local got end=$((SECONDS + 400))
	until got=$("${@:3}" 2>&1); [ "$got" = "$1" ]; do
		((SECONDS < end)) || { is "$got" "$1" "$2"; give_up 'a step has timed out'; }
		sleep 1
	done
	result 0 "$2"
}

# stays SECONDS WANT DESCRIPTION COMMAND...: the command keeps printing WANT.  A registration that
# is no longer renewed only shows after its session or lease has ended.
stays() {
	local got end=$((SECONDS + $1))
	while got=$("${@:4}" 2>&1); [ "$got" = "$2" ] && ((SECONDS < end)); do sleep 1; done
	is "$got" "$2" "$3"
}

# ---- the start ----

"$here/../run" --prepare "${here##*/}" > /dev/null ||
    bail_out "the downloads are missing; run 'tests/frameworks/run --prepare ${here##*/}'"
# The frameworks register an address that is not on loopback.
ip -batch - <<'END' || bail_out 'the network cannot be set up'
link set lo up
link add own0 type veth peer name own1
address add 192.0.2.1/24 dev own0
link set own0 up
link set own1 up
END
make_tmp
cd "$tmp" || exit
DIR=$tmp/c
# A JVM that gets SIGTERM would wait for the stopped gateways, and write to $tmp meanwhile.
# shellcheck disable=SC2046
trap 'kill_programs $(jobs -pr); tap_cleanup' EXIT
CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' cluster up 3 ||
    bail_out 'the cluster does not come up'
select_host 1
