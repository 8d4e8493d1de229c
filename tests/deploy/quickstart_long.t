#!/usr/bin/env bash
# examples/quickstart as root, as an ordinary user, and without /dev/fuse.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl inotifywait python3 setpriv
make_tmp
install -D -t "$tmp/bin" "$GOV_BUILD"/{gov,govfsd,govfs-check,govfs-doors,govfs-web}
install -D -t "$tmp/examples" "$GOV_SRC"/examples/{cluster,deps,quickstart,static-libs}
install -D -t "$tmp/examples/portable" "$GOV_SRC/examples/portable/builder"
install -d -o 4321 "$tmp/home"
mkdir "$tmp/dev"
cd "$tmp" || exit
DIR=$tmp/home/c
export GOVFS_QUICKSTART=$DIR GOVFS_PROGRAMS=$tmp/bin GOV=$tmp/bin/gov GOVFSD=$tmp/bin/govfsd
export CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' SHELL=/bin/sh
unset CLUSTER_PORTS
user=(setpriv --reuid 4321 --regid 4321 --clear-groups)

# with_devices NAMES COMMAND...: a private /dev, with the modes that distributions use.
with_devices() {
	unshare -m sh -ec 'mount -t tmpfs -o mode=755 dev dev
	    for name in null urandom $0; do cp -a /dev/$name dev; chmod 666 dev/$name; done
	    ln -s /proc/self/fd dev/fd; mount --move dev /dev; exec "$@"' "$@"
}
# try SETTING PATTERN WRAPPER...
try() {
	"${@:3}" examples/quickstart > output 2>&1 {tap_out}>&- {tap_err}>&-
	like "$?$(cat output)" "0*host 2 saw *limits*max=10*$2*" "$1: a write wakes a watcher"
	ok "$1: the web UI answers" \
	    curl -fsS --noproxy '*' -o /dev/null "$(grep -om1 'http://[^/]*' output)/metrics"
}
stop() {
	"$@" examples/quickstart stop
	is "$(ls home && ! pgrep -f "$DIR/")" '' 'stop leaves no files or processes'
}

try root "> $DIR/1/gov/config/limits" env
stop env

try 'no /dev/fuse' '/dev/fuse is missing' with_devices '' "${user[@]}"
stop "${user[@]}"

# Linux permits this since 6.11, but not every build of it does.
if with_devices fuse "${user[@]}" unshare -Urm /usr/bin/python3 - home \
    < "$GOV_SRC/tests/deploy/quickstart_long.py"; then
	try user 'quickstart shell' with_devices fuse "${user[@]}"
	in_shell() { "${user[@]}" examples/quickstart shell <<< "$1" {tap_out}>&- {tap_err}>&-; }
	is "$(in_shell "cat $DIR/2/gov/config/limits")" max=10 'the shell sees the mounts'
	like "$(in_shell "examples/cluster $DIR etcd")" '127.0.0.1:*' 'gateways start there'
	stop "${user[@]}"
else
	skip 'this kernel does not let govfs mount in a user namespace'
	try user 'The hosts have no mounts' with_devices fuse "${user[@]}"
	stop "${user[@]}"
fi

ln -s /bin/false bin/dpkg-query
like "$(GOVFS_PROGRAMS='' PATH=$tmp/bin:$PATH "${user[@]}" examples/quickstart 2>&1)" \
    "*sudo $tmp/examples/deps" 'a user without the packages is told what to run'
done_testing
