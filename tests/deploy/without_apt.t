#!/usr/bin/env bash
# The README's two commands on a system without apt and libraft: a bare Debian 13 whose apt-get is
# deleted.  The quickstart is interrupted in each of its long steps.
# The system is kept until the next run.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

if [ "${1:-}" != inside ]; then
	[ "$(id -u)" = 0 ] || skip_all 'mounting needs root'
	[ -c /dev/fuse ] || skip_all 'there is no /dev/fuse'
	export GOV_DEBIANS=${GOV_DEBIANS:-/var/cache/govfs-debian}/without-apt CFLAGS=-O0
	rm -rf --one-file-system "$GOV_DEBIANS/13"
	"$GOV_SRC/tests/debian" 13 -c true || skip_all 'Debian 13 cannot be set up on this machine'
	exec "$GOV_SRC/tests/debian" 13 -c tests/deploy/without_apt.t inside
fi

unset GOV GOVFSD GOV_BUILD
export CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000'
root=/var/cache/govfs-debian/12 log=/quickstart.log hosts=/var/lib/govfs-quickstart
apt-get update -qq
apt-get install -y -qq --no-install-recommends debootstrap gpgv rsync \
    libgcrypt20 libgnutls30t64 libgssapi-krb5-2 > /dev/null || bail_out 'cannot install debootstrap'
GOV_DEBIAN_MIRROR=$(tests/debian-mirror)
export GOV_DEBIAN_MIRROR
rm /usr/bin/apt-get

has_ended() { ! kill -0 "$job"; }
reached_or_ended() { "$@" > /dev/null || has_ended; }
# interrupt SIGNAL STEP CONDITION...: signals the process group, like a terminal.
interrupt() {
	setsid env --default-signal examples/quickstart > $log 2>&1 &
	job=$!
	wait_for 360 reached_or_ended "${@:3}"
	kill -s "$1" -- -$job || bail_out "the quickstart ended before $2: $(cat $log)"
	wait $job 2> /dev/null
	ok "SIG$1 ends the quickstart during $2" test $? != 0
	ok 'it leaves no process in the root' wait_for 10 flock -n $root.lock true
	omits $root 0 'and no mount' cat /proc/self/mounts
}
interrupt KILL debootstrap test -s $root/var/log/dpkg.log
like "$(cat $log)" "*libraft*found: none*rm -rf $root*" 'it explains the root, and how to delete it'
ok 'debootstrap has verified the signature' grep -q 'Valid Release signature' $root.log
interrupt KILL 'the installation of packages' test -e $root/usr/bin/m4
interrupt INT 'the build' compgen -G "$root/src/build/src/*/*/*.o"

made=$(stat -c %y $root/complete)
examples/quickstart > $log 2>&1 {tap_out}>&- {tap_err}>&-
like "$?$(cat $log)" '0*host 2 saw *limits*max=10*Stop:*' 'the next run starts three hosts'
is "$(stat -c %y $root/complete)" "$made" 'it uses the same root'
nok 'the host has got no compiler' command -v gcc
is "$(PATH=$PWD/build:$PATH gov cat --strict $hosts/3/gov/config/limits)" max=10 \
    "gov is in the README's PATH"
ok 'examples/cluster finds the programs' \
    sh -c 'examples/cluster $0 kill 2 && examples/cluster $0 start 2' $hosts

tests/run "$PWD/tests/files/new_file.t" unit/base.t > /tests.log 2>&1
like "$?$(tail /tests.log)" '0* passed, 0 failed, 0 skipped' 'tests/run mounts in the root'

rm -rf $root
ok 'the hosts do not need the root' examples/cluster $hosts restart 1
ok 'the quickstart stops' examples/quickstart stop
omits govfs 0 'no mount remains' cut -d' ' -f2 /proc/self/mounts
done_testing
