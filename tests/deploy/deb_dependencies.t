#!/usr/bin/env bash
# examples/deb, and so the container image, needs no package that `examples/deps deb` omits.
# Nothing is installed or compiled: apt simulates a minimal Debian with those packages, and the real
# dpkg-buildpackage checks the build dependencies against it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need apt-get dpkg-buildpackage
[ "$(id -u)" = 0 ] || skip_all 'examples/deps needs root'
[ -n "$(apt-cache search -n '^debhelper$')" ] || skip_all 'apt has no package lists'
make_tmp
mkdir "$tmp"/{deps,build,admin,src}
stub() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$tmp/$1"; } # PATH COMMAND

stub deps/dpkg-query 'exit 1'
stub deps/apt-get "printf '%s\n' \"\$@\" > $tmp/arguments"
PATH=$tmp/deps:$PATH "$GOV_SRC/examples/deps" deb
mapfile -t wanted < <(grep -v '^-\|^install$' "$tmp/arguments")
: > "$tmp/empty"
apt-get -s -o Dir::State::status="$tmp/empty" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= \
    install --no-install-recommends '?priority(required)' "${wanted[@]}" |
    awk '$1 == "Inst" { print $2 }' > "$tmp/installed"
ok 'apt can install the packages of examples/deps deb' grep -qx debhelper "$tmp/installed"
xargs apt-cache show --no-all-versions < "$tmp/installed" |
    sed '/^Package:/a Status: install ok installed' > "$tmp/admin/status"

stub build/dpkg-checkbuilddeps "exec /usr/bin/dpkg-checkbuilddeps --admindir=$tmp/admin \"\$@\""
stub build/dh "touch $tmp/began; exit 1"
cp -r "$GOV_SRC"/{examples,LICENSE,NEWS,configure.ac} "$tmp/src"
PATH=$tmp/build:$PATH "$tmp/src/examples/debian/build" "$tmp/src" 1.0 &> "$tmp/log"
ok 'they satisfy the build dependencies' test -e "$tmp/began"
[ -e "$tmp/began" ] || diag "$(< "$tmp/log")"
done_testing
