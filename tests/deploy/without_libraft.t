#!/usr/bin/env bash
# The README's two commands, `make install` and examples/deb on a bare Debian whose apt offers no
# libraft-dev, like Ubuntu.  The system is kept until the next run.
#
#   GOV_DEBIAN_RELEASE   12, 13 (default) or 14
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

if [ "${1:-}" != inside ]; then
	[ "$(id -u)" = 0 ] || skip_all 'mounting needs root'
	[ -c /dev/fuse ] || skip_all 'there is no /dev/fuse'
	export GOV_DEBIANS=${GOV_DEBIANS:-/var/cache/govfs-debian}/without-libraft CFLAGS=-O0
	release=${GOV_DEBIAN_RELEASE:-13}
	rm -rf --one-file-system "${GOV_DEBIANS:?}/$release"
	"$GOV_SRC/tests/debian" "$release" -c true ||
	    skip_all "Debian $release cannot be set up on this machine"
	exec "$GOV_SRC/tests/debian" "$release" -c tests/deploy/without_libraft.t inside
fi

unset GOV GOVFSD GOV_BUILD
export CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000'
printf 'Package: libraft*\nPin: version *\nPin-Priority: -1\n' > /etc/apt/preferences.d/libraft

# prints PATTERN DESCRIPTION COMMAND...: the command succeeds, and its output matches.
prints() {
	"${@:3}" > /output 2>&1 < /dev/null {tap_out}>&- {tap_err}>&-
	like "$?:$(cat /output)" "0:$1" "$2"
}
apt_sources() { find /etc/apt -type f \( -path '*sources*' -o -path '*trusted*' \) -exec cksum {} +; }
first_session() {
	sed -n '/^## First session/,/^## /p' README.md | sed -n "/^\`\`\`$1/,/^\`\`\`/{/^\`\`\`/!p}"
}
demo='*host 2 saw *limits*max=10*Stop:*'

sources=$(apt_sources)
prints "$demo" 'the quickstart builds govfs and starts three hosts' examples/quickstart
ok 'configure names the libraft' \
    grep -q 'using libraft 0.15.0 from /var/cache/govfs-debian/static-libs' build/config.log
is "$(dpkg-query -l | grep libraft; find /usr -name 'libraft*')" '' 'no libraft is installed'
is "$(apt_sources)" "$sources" "apt's sources and keys are unchanged"
nok 'no Debian root is made' test -e /var/cache/govfs-debian/12
is "$(timeout 300 bash -ec "$(first_session sh)" 2> /errors)" "$(first_session text)" \
    "the README's first session prints what it shows"
ok 'the quickstart stops' examples/quickstart stop

prints '' 'an ordinary user has nothing to install' \
    env HOME=/nonexistent setpriv --reuid nobody --regid nogroup --clear-groups examples/deps
prints '*' 'make install succeeds' make -C build install
prints "$demo" 'the installed programs run' env GOVFS_PROGRAMS=/installed sh -ec '
	mkdir -p /installed; ln -sf /usr/local/bin/gov* /usr/local/sbin/gov* /installed
	examples/quickstart; examples/quickstart stop'
prints '*' 'make uninstall succeeds' make -C build uninstall

prints '*govfs_*.deb' 'examples/deb builds the package' \
    env DEB_BUILD_OPTIONS='noopt noautodbgsym' DEB_CFLAGS_APPEND=-g0 examples/deb
is "$(dpkg-deb -f build/govfs_*.deb Built-Using)" 'raft (= 0.15.0-1)' 'it names the source of libraft'
prints '*' 'apt installs it' \
    env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ./build/govfs_*.deb
prints "$demo" 'the packaged programs run' env GOVFS_PROGRAMS=/packaged sh -ec '
	mkdir -p /packaged; ln -sf /usr/bin/gov* /usr/sbin/gov* /packaged
	examples/quickstart; examples/quickstart stop'
prints '*' 'apt purges it' apt-get purge -y govfs

prints '*' 'the quick tests pass' env GOV_DEADLINES=0 tests/run
done_testing
