# lib.sh: TAP and clusters for tests in shell, which source it
#
#   . "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
#   need_mounts; cluster_up 3
#   echo hello > "$(host 1)/config/f"
#   ok "F1: the others see it" wait_for 5 grep -q hello "$(host 2)/config/f"
#   done_testing
#
# GOV_SRC is the source tree and GOV_BUILD the build, where the programs are.
# Wait for conditions with wait_for; never sleep.  What another host shows has to
# be waited for, always: its turn comes later.  What cluster_up makes is taken
# down when the script ends, however it does.
#
# The machine may be slow and busy.  A promise about time is tested with soon, or
# pace_ms: bounds that time itself would break are no test of the program.
#
# What people and programs do with files goes wrong once in a thousand times.  A
# test of such a habit does it again and again, for HABIT_SECONDS each way:
#
#   ok "F1: a file that is renamed into place is never empty" habit one_round
#
# or in a program of its own, which finds HABIT_SECONDS in its environment.  `make
# soak-all` gives minutes to every *.t that has the word habit in it.
# shellcheck shell=bash disable=SC2034

GOV_SRC=$(cd "${GOV_SRC:-$(dirname "${BASH_SOURCE[0]}")/..}" && pwd)
GOV_BUILD=$(cd "${GOV_BUILD:-$GOV_SRC/build}" 2>/dev/null && pwd) ||
	GOV_BUILD=$GOV_SRC
export GOV_SRC GOV_BUILD
export GOV=${GOV:-$GOV_BUILD/gov} GOVFSD=${GOVFSD:-$GOV_BUILD/govfsd}
# Of tests/mounts.py, which python programs may import.  What they print arrives
# also when they are killed.
export PYTHONPATH=$GOV_SRC/tests PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1
# So that `gov watch ... &` is the program itself, which $! can end.
PATH=$(dirname "$GOV"):$PATH
export HABIT_SECONDS=${HABIT_SECONDS:-3}

tap_n=0 tap_failed=0 tap_done=0
DIR="" tmp="" pace="" actors=""
# Errors that fail the script whether or not their status is checked.  They are collected
# in a file, because subshells report them too.
tap_errors=${TMPDIR:-/tmp}/govtest.errors.$$.$EPOCHREALTIME

crash_report='Assertion .* failed|: runtime error: '
# glibc's last words after memory was corrupted.  The kernel does not log the abort that follows.
libc_report='\*\*\*: terminated$|^(double free|corrupted (size|double)|Fatal glibc error)'
libc_report+='|^(free|[a-z]*alloc[a-z_]*|munmap_chunk)\(\): '

# The seed of randomized tests.  `make soak-all` draws a fresh one.
export GOV_SEED=${GOV_SEED:-1}
RANDOM=$GOV_SEED

# A core file of a program killed in the tree would be a change of the tree.
ulimit -c 0

# ---- TAP ----

# The report goes where the script's output went at first, whatever a test does
# with the output of what it runs:  ok "it prints" gov why PATH > "$tmp/out"
exec {tap_out}>&1 {tap_err}>&2

diag() { printf '%s\n' "$*" | sed 's/^/# /' >&"$tap_err"; }

# result STATUS DESCRIPTION: one line of TAP, for tests that judge themselves
result() {
	tap_n=$((tap_n + 1))
	if [ "$1" = 0 ]; then
		printf 'ok %d - %s\n' "$tap_n" "$2" >&"$tap_out"
		return 0
	fi
	printf 'not ok %d - %s\n' "$tap_n" "$2" >&"$tap_out"
	diag "failed: $2"
	tap_failed=$((tap_failed + 1))
	return 0
}

# ok DESCRIPTION COMMAND...: the command succeeds
ok() {
	local tap_text=$1 status=0
	shift
	"$@" || status=$?
	result "$status" "$tap_text"
	[ "$status" = 0 ] || diag "exit code $status: $*"
}

# nok DESCRIPTION COMMAND...: the command runs and reports failure.  A crash, a timeout, a
# missing program or a usage error does not count; use `exits` where one is expected.
nok() {
	local tap_text=$1 status=0 tap_wrong=0
	shift
	"$@" || status=$?
	case $status:${1##*/} in
	0:* | 12[4-9]:* | 1[3-9]?:* | 2:gov | 2:grep | 2:test | 2:diff | 2:cmp) tap_wrong=1 ;;
	esac
	result "$tap_wrong" "$tap_text"
	[ "$tap_wrong" = 0 ] || diag "expected an ordinary failure, got exit code $status: $*"
}

# Bash calls this for a misspelled command, also in a function or a pipeline.
command_not_found_handle() {
	echo "command not found: $1" | tee -a "$tap_errors" >&2
	return 127
}

# is GOT WANT DESCRIPTION.  A command that crashes prints nothing either, so
# `is "$(COMMAND)" ''` also requires that the command succeeds: bash leaves the status of the
# last substitution in $?.  Begin a pipeline there with `set -o pipefail`.
is() {
	local substituted=$? status=0
	[ "$1" = "$2" ] && { [ -n "$1" ] || [ "$substituted" = 0 ]; } || status=1
	result "$status" "$3"
	[ "$status" = 0 ] || diag "got: ${1:-nothing, with exit code $substituted}
want: $2"
}

# matching GREP-ARGUMENTS...: grep, but finding nothing is a success
matching() { grep "$@" || [ $? = 1 ]; }

# repeated COMMAND...: the lines that the command prints more than once; fails if the command does
repeated() (set -o pipefail && "$@" | sort | uniq -d)

# files_with TEXT PATH...: the files that contain the text.  A running daemon can rename a file
# during the search, so an incomplete search is repeated.
files_with() { wait_for 2 matching -rlaD skip "$@"; }

# omits REGEX CODE DESCRIPTION COMMAND...: the command exits with that code, and no line of
# its output or error output matches the extended regular expression
omits() {
	local regex=$1 want=$2 tap_text=$3 output status=0
	shift 3
	output=$("$@" 2>&1) || status=$?
	is "exit code $status$(matching -aE -e "$regex" <<< "$output" || echo ', bad regex')" \
	    "exit code $want" "$tap_text"
}

# like GOT PATTERN DESCRIPTION: as [[ GOT == PATTERN ]]
like() {
	local status=0
	# shellcheck disable=SC2053
	[[ $1 == $2 ]] || status=1
	result "$status" "$3"
	[ "$status" = 0 ] || diag "got: $1
want: $2"
}

# exits CODE DESCRIPTION COMMAND...: the command's exit code
exits() {
	local want=$1 tap_text=$2 status=0
	shift 2
	"$@" || status=$?
	is "$status" "$want" "$tap_text"
}

# known_fault NUMBER GOT SYMPTOM WANT DESCRIPTION: an expected failure, for a row of
# docs/known-faults.md.  Any result other than the symptom fails the script, also the right one.
known_fault() {
	if [ "$2" = "$3" ]; then
		tap_n=$((tap_n + 1))
		printf 'not ok %d - %s # TODO known fault %d\n' "$tap_n" "$5" "$1" >&"$tap_out"
	elif [ "$2" = "$4" ]; then
		result 1 "known fault $1 has not appeared; if it is repaired, remove its row"
	else
		is "$2" "$3" "known fault $1 has its documented symptom"
	fi
}

skip() {
	tap_n=$((tap_n + 1))
	printf 'ok %d - # SKIP %s\n' "$tap_n" "$*" >&"$tap_out"
}
skip_all() { printf '1..0 # SKIP %s\n' "$*"; tap_done=1; exit 0; }

bail_out() {
	result 1 "cannot continue: $*"
	printf '1..%d\n' "$tap_n" >&"$tap_out"
	tap_done=1
	exit 1
}

# loops_free: no daemon's loop has worked for half a second before others had their turn.
# The limit is on CPU time, so GOV_LOOP_LIMIT=1 can check it in a run without deadlines.
loops_free() {
	! grep -hE 'loop: .* for ([5-9]..|[0-9]{4,}) ms, and worked for ([5-9]..|[0-9]{4,}) ms' \
	    "$DIR"/*/log
}

done_testing() {
	[ ! -s "$tap_errors" ] || result 1 "$(head -n 1 "$tap_errors")"
	[ ! -d "$DIR" ] || [ "${GOV_LOOP_LIMIT:-${GOV_DEADLINES:-1}}" = 0 ] || loops_free >&2 ||
	    result 1 "nobody's request holds up all others"
	# Where hosts are killed anyway, nobody would miss one.
	[ ! -d "$DIR" ] || ! grep -shE "$crash_report" "$DIR"/*/*log >&2 ||
	    result 1 "no daemon ends by an assertion"
	[ ! -d "$DIR" ] || ! grep -sh -m 5 "draft.h lacks a transition" "$DIR"/*/log >&2 ||
	    result 1 "drafts change only as the table in draft.h says"
	printf '1..%d\n' "$tap_n" >&"$tap_out"
	tap_done=1
	[ "$tap_failed" = 0 ]
	exit
}

# ---- what a test needs ----

need() {
	local program
	for program; do
		command -v "$program" >/dev/null || skip_all "needs the program $program"
	done
}

need_mounts() {
	[ "$(id -u)" = 0 ] || skip_all "mounting needs root"
	[ -c /dev/fuse ] || skip_all "there is no /dev/fuse"
	(($(sed -n 's/^CapEff:\t/0x/p' /proc/self/status) >> 21 & 1)) ||
	    skip_all "mounting needs CAP_SYS_ADMIN"
	[ -x "$GOVFSD" ] || skip_all "there is no $GOVFSD"
	[ -x "$GOV" ] || skip_all "there is no $GOV"
}

# find_release [--package]: sets $release to the last release's programs or package, which
# tests/run has built.  Otherwise it fails, and sets $no_release to the reason.
# shellcheck disable=SC2120
find_release() {
	release=$("$GOV_SRC/tests/build-release" --cached "$@") && return
	case $? in
	77) no_release="the last release is not in this copy's git history" ;;
	*) no_release="the last release is not built; run tests/build-release${1:+ $1}" ;;
	esac
	return 1
}
need_release() { find_release || skip_all "$no_release"; }

# ---- waiting ----

# wait_for SECONDS COMMAND...: true as soon as the command is.  SECONDS are enough
# on a machine at rest; only after ten times that it is false.  What takes long is
# asked less often: asking takes the processors from those who are waited for.
# To catch a short-lived state, set tap_eager=1.
# A timeout fails the script, even if the caller ignores the status.
wait_for() {
	poll_for "$@" && return
	diag "timed out: ${*:2}"
	echo "wait_for timed out: ${*:2}" >> "$tap_errors"
	return 1
}

# poll_for SECONDS COMMAND...: wait_for where a timeout is an acceptable outcome
poll_for() {
	local end=$((SECONDS + 10 * $1)) tap_tries=0
	shift
	until "$@" 2>/dev/null; do
		[ "$SECONDS" -lt "$end" ] || return 1
		if ((${tap_eager:-0})); then
			sleep 0.02
		elif has_deadlines; then
			if ((++tap_tries > 15)); then sleep 0.1; else sleep 0.02; fi
		else # other tests need the processors
			sleep "$((++tap_tries < 12 ? 20 * tap_tries : 250))e-3"
		fi
	done
}

# habit COMMAND...: for HABIT_SECONDS, as often as it goes; false once it fails
habit() {
	local end n=0
	end=$(($(now_ms) + 1000 * HABIT_SECONDS))
	while [ "$(now_ms)" -lt "$end" ]; do
		n=$((n + 1))
		"$@" || { diag "time $n: $*"; return 1; }
	done
}

# Upper bounds on time hold only for a test that has the machine to itself, so tests/run
# turns them off while it runs tests in parallel.  See tests/tiers.
has_deadlines() { [ "${GOV_DEADLINES:-1}" = 1 ]; }

# soon MS COMMAND...: it is true within that time, as pace_ms has it
soon() {
	local ms=$1 began took tap_eager=${tap_eager:-${GOV_DEADLINES:-1}}
	shift
	began=$(pace_ms)
	wait_for 5 "$@" || return 1
	has_deadlines || return 0
	took=$(($(pace_ms) - began))
	[ "$took" -le "$ms" ] || { diag "$took ms: $*"; return 1; }
}

# The time.  Nothing may be too early by this clock.
now_ms() { local t=${EPOCHREALTIME/[.,]/}; echo $((t / 1000)); }

# The time without that in which the machine did not get on, once there is a
# cluster (pace.h).  Nothing may be too late by this one.
pace_ms() { local ms; read -r ms < "$tmp/pace" && echo "$ms"; }
pace_up() {
	[ ! -e "$tmp/pace" ] || return 0
	if [ -n "${GOV_PACE:-}" ]; then # that of the whole run: they have one machine
		ln -s "$GOV_PACE" "$tmp/pace"
	else
		"$GOV_BUILD/tests/pace" "$tmp/pace" > /dev/null {tap_out}>&- {tap_err}>&- &
		pace=$!
		disown
	fi
	wait_for 1 test -s "$tmp/pace" || bail_out "there is no clock"
}

# ---- clusters ----

# The place for a test's own files: $tmp.  Other users get through: what they are refused
# is to be refused by govfs.
make_tmp() { [ -n "$tmp" ] || { tmp=$(mktemp -d -t govtest.XXXXXX) && chmod 711 "$tmp"; }; }

# free_port: after make_tmp; no other test of this run is given it.  Below those of
# examples/cluster, and of the kernel, which gives them to any connection meanwhile.
free_port() {
	local port
	for port in $(seq 10000 11999); do
		! grep -qs ": [0-9A-F]*:$(printf %04X "$port") " /proc/net/tcp /proc/net/tcp6 &&
		    mkdir "${CLUSTER_PORTS:-${tmp:?}}/port.$port" 2> /dev/null &&
		    echo "$port" && return
	done
	return 1
}

# cluster_up N [govfsd options]: $DIR/1 ... $DIR/N
cluster_up() {
	make_tmp
	pace_up
	DIR=$tmp/c
	cluster up "$@" || bail_out "the cluster does not come up"
}
# The same; a machine that stalls ends no session there, and refuses no change.
patient_up() {
	CLUSTER_CONF="session_ttl_ms = 30000
write_timeout_ms = 30000" cluster_up "$@"
}
# impatient I: from its next start on, without a majority it refuses as soon as usual
impatient() { sed -i '/^write_timeout_ms/d' "$DIR/$1/govfs.conf"; }

# Daemons must not keep prove's pipe open.  A failed restart fails the script, even if the caller
# ignores the status: the old daemon still runs, and would pass the checks that follow.
cluster() {
	local status=0
	"$GOV_SRC/examples/cluster" "$DIR" "$@" {tap_out}>&- {tap_err}>&- || status=$?
	[ "$status" = 0 ] || [ "$1" != restart ] || echo "cluster $* failed" >> "$tap_errors"
	return "$status"
}
host() { printf '%s\n' "$DIR/$1/gov"; }	  # its mountpoint
state() { printf '%s\n' "$DIR/$1/state"; }
rev() { cat "$(host "$1")/.gov/version"; } # the revision that host shows
digest() { gov debug digest --state "$(state "$1")"; }
# sync_host MOUNTPOINT: what was committed anywhere before, that host shows from
# now on.  Where its replay is stuck for 2 s, it is an EIO, and asked again.
sync_host() { wait_for 5 getfattr -n gov.sync "$1" > /dev/null; }
# kernel_lacks FEATURE: host 1's probe did not find this feature of base/kernel.c, or it is masked
kernel_lacks() { grep -q "without optional features:.* $1" "$DIR/1/log"; }
# fault I NAME VALUE
fault() { gov debug fault --state "$(state "$1")" -- "$2" "$3"; }
# lease_ms I: how long host I's session lasts at least
lease_ms() {
	python3 - "$(host "$1")/locks/lease" <<-'PY'
	import fcntl, os, struct, sys
	fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
	fcntl.flock(fd, fcntl.LOCK_EX)
	lease = 2 << 30 | 8 << 16 | ord('g') << 8 | 3  # GOVFS_IOC_LEASE
	ns = struct.unpack('Q', fcntl.ioctl(fd, lease, bytes(8)))[0]
	print(ns // 1000000)
	PY
}
# metric I NAME: its value, e.g. govfs_parked
metric() {
	gov debug metrics --state "$(state "$1")" |
	    awk -v name="$2" '$1 == name { print $2 }'
}
# metrics NAME: of three hosts together, as of what arrives at whoever leads
metrics() { echo $(($(metric 1 "$1") + $(metric 2 "$1") + $(metric 3 "$1"))); }
metrics_reach() { [ "$(metrics "$1")" -ge "$2" ]; }

# lag I: other hosts' changes do not reach host I's kernel, and calls that wait for them do not
# time out, until end_lag or racing.
lag() { fault "$1" parking_hold 1 && fault "$1" replay_hold 1; }
end_lag() { fault "$1" replay_hold 0 && sync_host "$(host "$1")" && fault "$1" parking_hold 0; }
is_waiting_on() { [ "$(metric "$1" govfs_parked)" -gt 0 ]; }
waits_or_has_ended() { is_waiting_on "$1" || ! kill -0 "$2"; } # I PID
# racing I COMMAND...: runs the command, and ends host I's lag once the command waits there.  A
# command that does not wait runs entirely during the lag.
racing() {
	"${@:2}" <&0 &
	local racer=$!
	wait_for 5 waits_or_has_ended "$1" $racer
	end_lag "$1"
	wait $racer
}

# run_actors FILE [TEST...]: a program below tests/ whose lines are results
run_actors() {
	local status text over=1 lines
	exec {lines}< <(exec python3 "$GOV_SRC/tests/$1" "$(host 1)" "$(host 2)" \
	    "$(host 3)" "$tmp" "${@:2}" {tap_out}>&- {tap_err}>&-)
	actors=$!
	while IFS=$'\t' read -r status text; do
		case $status in
		[01]) result "$status" "$text" ;;
		done) over=0 ;;
		*) diag "$text" ;;
		esac
	done <&"$lines"
	actors=""
	exec {lines}<&-
	[ "$over" = 0 ] || result 1 "$1 came to its end"
}

# same I J...: these hosts have applied the same tree, and it is sound
same() {
	local i d first=
	for i; do
		d=$(digest "$i") || return 1
		[ -z "$first" ] || [ "$d" = "$first" ] || return 1
		first=$d
	done
}

# ---- the end ----

tap_cleanup() {
	local status=$? job
	trap - EXIT
	trap : INT TERM HUP # make passes on the one that its whole group has got
	# Or it would start again what is taken down here.
	[ -z "$actors" ] || kill "$actors" 2>/dev/null
	for job in $(jobs -pr); do # the numbers of others are anybody's
		kill "$job" 2>/dev/null
	done
	if [ -n "$DIR" ]; then
		if [ "$tap_failed" != 0 ] || [ "$tap_done" = 0 ]; then
			for job in "$DIR"/*/log; do
				[ -f "$job" ] && diag "--- $job" &&
				    diag "$(tail -n "${LOG_LINES:-15}" "$job")"
			done
			# The tail can lack it, and tests/run must not repeat such a test.
			grep -shE -m 1 "$crash_report|lacks a transition" "$DIR"/*/*log \
			    >&"$tap_err" || :
			! grep -shE -m 1 "$libc_report" "$DIR"/*/*log >&"$tap_err" ||
			    diag 'The C library has aborted a daemon'
		fi
		cluster down
	fi
	[ -z "$pace" ] || kill "$pace" 2>/dev/null
	rm -f "$tap_errors"
	# Never into a mount that could not be cleared.
	[ -z "$tmp" ] || rm -rf --one-file-system "$tmp"
	if [ "$tap_done" = 0 ]; then
		diag "failed: the script ended early, status $status"
		[ "$status" != 0 ] || status=1
	fi
	# A test's own EXIT trap may have overwritten the status.
	[ "$status" != 0 ] || [ "$tap_failed" = 0 ] || status=1
	exit "$status"
}
trap tap_cleanup EXIT
trap 'trap : INT TERM HUP; exit 130' INT TERM HUP # a second one must not end the clean-up
