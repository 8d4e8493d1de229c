#!/usr/bin/env bash
# Two clones give the same archive.  The source package builds in a clean root, as an ordinary user
# and without a network, and runs the unit tests.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ "$(id -u)" = 0 ] || skip_all 'a clean root needs root'
grep -qx ID=debian /etc/os-release || skip_all 'the package is built on Debian'
[ -e "$GOV_SRC/.git" ] || skip_all 'this is no git checkout'
[ -z "$(git -C "$GOV_SRC" status --porcelain)" ] || skip_all 'a clone would lack uncommitted changes'
for set in deb roots; do "$GOV_SRC/examples/deps" $set || bail_out "cannot install the tools"; done
make_tmp

pack() ( # CLONE UMASK TARGET
	umask "$2"
	git clone -q "$GOV_SRC" "$tmp/$1" && cd "$tmp/$1" && autoreconf -fi &&
	    mkdir build && cd build && ../configure && XZ_OPT=-0 make "$3"
) > "$tmp/$1.log" 2>&1
ok 'make dist packs one clone' pack first 077 dist
ok 'make dsc packs another' pack second 022 dsc
ok 'both archives are equal' cmp "$tmp"/{first,second}/build/govfs-*.tar.xz

mkdir "$tmp/package" && cp "$tmp"/second/build/govfs_* "$tmp/package"
# Any CFLAGS must work, and these are the quickest.
cat > "$tmp/package/build" <<'END'
set -e
cd /package && dpkg-source -x govfs_*.dsc source && chown -R nobody .
apt-get build-dep -y -qq --no-install-recommends ./source
cd source
CFLAGS=-O0 unshare --net sh -c 'ip link set lo up && exec "$@"' sh \
    setpriv --reuid nobody --regid nogroup --clear-groups dpkg-buildpackage -b -us -uc
dpkg-deb -f ../govfs_*.deb Built-Using
END
build_in_clean_root() {
	# shellcheck disable=SC2016
	mmdebstrap --variant=buildd --format=null --include=iproute2 --dpkgopt=force-unsafe-io \
	    --customize-hook="copy-in $tmp/package /" \
	    --customize-hook='chroot "$1" env -i PATH=/usr/sbin:/usr/bin sh /package/build' \
	    "$(. /etc/os-release && echo "$VERSION_CODENAME")" - "$("$GOV_SRC/tests/debian-mirror")" \
	    > "$tmp/log" 2>&1 || { diag "$(tail -n 40 "$tmp/log")"; return 1; }
}
ok 'the source package builds in a clean root' build_in_clean_root
ok 'its unit tests pass' grep -q '^Result: PASS' "$tmp/log"
ok 'it declares the static libraft' grep -q '^raft (= ' "$tmp/log"
done_testing
