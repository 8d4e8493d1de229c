#!/usr/bin/env bash
# Follows "Use IPv6" in docs/install.md, on a network that has no IPv4 address.
# shellcheck disable=SC2016,SC2317
if [ -z "${IPV6_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
	IPV6_NETWORK=1 exec unshare --net "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need flock ip
[ -n "${IPV6_NETWORK:-}" ] || skip_all 'cannot create a network namespace'
ip link set lo up && ip -4 address flush dev lo
for i in 1 2 3; do
	ip address add "fd00::$i/128" dev lo nodad || skip_all 'the kernel has no IPv6'
done
make_tmp
exec > "$tmp/output"
declare -A daemons

stop_all() { kill "${daemons[@]}" && wait; }
trap 'stop_all; tap_cleanup' EXIT
start() {
	"$GOVFSD" -c "$tmp/$1/conf" "$tmp/$1/gov" &>> "$tmp/$1/log" {tap_out}>&- {tap_err}>&- &
	daemons[$1]=$!
	wait_for 9 put "$1" "$1"
}
put() { gov put "$tmp/$1/gov/config/f" <<< "$2"; }
# A token has brackets, which must not be taken for a pattern.
run_on() {
	local -x GOV_STATE=$tmp/$1/state
	case $2 in
	'gov init'* | 'gov join'*)
		mkdir "$tmp/$1" &&
		    bash -O failglob -c "$2 --name $1 -c $tmp/$1/conf --state $GOV_STATE" &&
		    start "$1"
		;;
	*) bash -c "$2" ;;
	esac
}

follow install.md 'Use IPv6'
followed_all install.md 'Use IPv6'
ok 'three hosts vote' wait_for 9 run_on a 'gov health | grep "3 of 3"'
is "$(gov cat --strict "$tmp/a/gov/config/f")" c 'a write is replicated'
exits 9 'a lock excludes another host' \
    flock "$tmp/b/gov/locks/l" flock -n -E 9 "$tmp/c/gov/locks/l" true

kill "${daemons[a]}" && wait "${daemons[a]}"
ok 'the other two commit without the first host' wait_for 9 put b later
ok 'which returns' start a

# Without --listen, the new host takes the local address that has reached the cluster.
token=$(run_on a 'gov invite --role observer' 2> /dev/null)
gov join "$token" --name d -c "$tmp/d.conf" --state "$tmp/d"
ok 'the default address is an IPv6 address' grep -x 'listen = \[fd00::.\]:7440' "$tmp/d.conf"
exec >&"$tap_out"
done_testing
