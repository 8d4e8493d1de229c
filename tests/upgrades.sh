# upgrades.sh: feature levels and workloads, for tests that run the last release.  Source it after
# lib.sh.
# shellcheck shell=bash disable=SC2016,SC2154

# newest_level [PROGRAM_DIRECTORY]: of this build, or of a release that need_release has built
newest_level() {
	local src=$GOV_SRC
	[ "${1:-$GOV_BUILD}" = "$GOV_BUILD" ] || src=$1/../src
	find "$src/src" -name command.h -exec sed -n 's/.*LEVEL_NEWEST = \([0-9]*\),/\1/p' {} +
}

# uses_newest_level HOST [PROGRAM_DIRECTORY]: the host has logged that level of those programs
uses_newest_level() {
	grep -q "level $(newest_level "${2:-}")\(: it is\| is now\) in use" "$DIR/$1/log"
}

# ---- workloads, which run until $tmp/stop exists ----

# run_client PROTOCOL: calls the test's put_PROTOCOL with 1, 2, 3 and so on, and notes each
# acknowledged number.  After a failure, as in a restart of the gateway, it tries the next one.
run_client() {
	local n
	for ((n = 1; ; n++)); do
		[ ! -e "$tmp/stop" ] || return 0
		! "put_$1" $n &> /dev/null || echo $n >> "$tmp/client.$1"
		sleep 0.5
	done
}
check_clients() { # PROTOCOL...: the test's get_PROTOCOL prints the value of a number
	local protocol n
	for protocol; do
		is "$(while read -r n; do "get_$protocol" "$n"; done < "$tmp/client.$protocol")" \
		    "$(< "$tmp/client.$protocol")" "$protocol has each acknowledged value"
	done
}

# count DIRECTORY COUNTER.NAME LOCK-COMMAND...: increments DIRECTORY/counter under the lock.  A
# directory on the local disk detects a second holder.  Each acknowledged value is appended to
# $tmp/counted.COUNTER.NAME.
count() {
	while [ ! -e "$tmp/stop" ]; do
		"${@:3}" sh -ec 'held=$0/held.${2%.*}
			mkdir "$held" || echo "$2" >> "$0/overlaps"
			trap "rmdir $held" EXIT
			n=$(($(cat "$1/counter") + 1))
			echo $n | tee "$1/counter" > /dev/null
			echo $n >> "$0/counted.$2"' "$tmp" "$1" "$2" ||
		    echo "$2: exit code $?" >&2
	done 2>> "$tmp/lock_errors"
}
check_counter() { # COUNTER DIRECTORY...
	local directory total
	total=$(cat "$tmp/counted.$1".* | wc -l)
	is "$(cat "$tmp/overlaps")" '' "L1: $1: the lock never had two holders"
	is "$(cat "$tmp/lock_errors")" '' "O9: $1: no command under the lock failed"
	is "$(sort -n "$tmp/counted.$1".* | diff - <(seq "$total") | head)" '' \
	    "$1: each holder read the value of the previous one"
	for directory in "${@:2}"; do
		sync_host "$directory"
		is "$(< "$directory/counter")" "$total" "${directory#"$DIR"/}: no increment is lost"
	done
}

has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
# all_advance: each workload completes an operation that it began after this call
all_advance() {
	local lines file
	while read -r lines file; do
		[ "$file" = total ] || wait_for 10 has_lines "$file" $((lines + 2)) || return
	done <<< "$(wc -l "$tmp"/{acked,counted,client}.*)"
}
