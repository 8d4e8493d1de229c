#!/usr/bin/env bash
# examples/static-libs with a small signed mirror on the disk, and the choice of examples/deps on
# simulated systems.  without_libraft.t really builds.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need apt-get dpkg-scanpackages gpg gpg-agent pkg-config setpriv
[ "$(id -u)" = 0 ] || skip_all 'examples/deps needs root'
make_tmp
chmod 755 "$tmp"
cd "$tmp" || exit
install -D -t examples "$GOV_SRC"/examples/{deps,static-libs}
install -D -t tests "$GOV_SRC/tests/debian-mirror"
install -d -m 700 gnupg
mkdir bin system supplied
unset PKG_CONFIG_PATH GOV_DEBIAN_FILES XDG_CACHE_HOME
export GOV_DEBIANS=$tmp/cache GOV_DEBIAN_MIRROR=copy:$tmp/mirror GNUPGHOME=$tmp/gnupg HOME=$tmp/home
export PKG_CONFIG_LIBDIR=$tmp/system TMPDIR=/tmp
arch=$(dpkg --print-architecture) unpacked=$tmp/cache/static-libs/libraft
index=main/binary-$arch/Packages

# package DIRECTORY VERSION CONTENT
package() {
	mkdir -p "$1" files/{DEBIAN,usr/include,usr/lib/triplet}
	echo "$3" | tee files/usr/include/raft.h > files/usr/lib/triplet/libraft.a
	printf '%s\n' 'Package: libraft-dev' 'Source: raft' "Version: $2" "Architecture: $arch" \
	    'Maintainer: test' 'Depends: libraft2' 'Description: test' > files/DEBIAN/control
	dpkg-deb -Znone -b files "$1/libraft-dev_$2_$arch.deb" > /dev/null
}
# publish KEY CONTENT
publish() {
	package mirror/pool 0.15.0-1 "$2"
	(cd mirror && dpkg-scanpackages pool 2> /dev/null) |
	    install -D -m 644 /dev/stdin "mirror/dists/bookworm/$index"
	(
		cd mirror/dists/bookworm || exit
		printf '%s\n' 'Codename: bookworm' "Date: $(date -Ru)" 'SHA256:' \
		    " $(sha256sum < "$index" | cut -c-64) $(stat -c %s "$index") $index" |
		    gpg -q --clearsign -u "$1" > InRelease
	)
}
fetch() { "$@" examples/static-libs fetch libraft 2>&1 || echo failed; }
system_has() { printf 'Name: raft\nDescription: raft\nVersion: %s\n' "$1" > system/raft.pc; }

for key in release stranger; do
	gpg -q --batch --passphrase '' --quick-generate-key $key ed25519 sign 2> /dev/null
done
gpg --armor --export release > tests/debian-12.asc

publish stranger forged
like "$(fetch)" '*cannot download and verify*GOV_DEBIAN_FILES*failed' "another key's index is refused"
echo 'APT::Get::AllowUnauthenticated 1; Acquire::AllowInsecureRepositories 1;' > lax.conf
like "$(fetch env APT_CONFIG="$tmp/lax.conf")" '*failed' "even if the host's apt verifies nothing"
publish release intact
package mirror/pool 0.15.0-1 forged
like "$(fetch)" '*Hash Sum mismatch*failed' 'a changed package is refused'
like "$(fetch env GOV_DEBIAN_MIRROR="copy:$tmp/none")" "*from copy:$tmp/none*failed" \
    'a missing mirror is named'
nok 'no failure leaves a library' examples/static-libs find libraft

publish release intact
gpgconf --kill gpg-agent
like "$(fetch)" "This system has no supported libraft*0.15.0-1, in $unpacked" 'a signed one is unpacked'
describe() { PKG_CONFIG_PATH=$(examples/static-libs path) pkg-config "$@" raft | xargs; }
is "$(describe --cflags --libs)" "-I$unpacked/include $unpacked/libraft.a" 'pkg-config finds it'
is "$(describe --variable=built_using)" 'raft (= 0.15.0-1)' 'and its source package'
system_has 0.22.0
is "$(describe --modversion)" 0.15.0 "it replaces the system's unsupported version"
system_has 0.22.1
is "$(describe --modversion)" 0.22.1 'but not a supported one'
rm -r system/raft.pc cache

install -d -o 4321 home
user=(setpriv --reuid 4321 --regid 4321 --clear-groups)
like "$(fetch "${user[@]}")" "*in $HOME/.cache/govfs/*/libraft" 'an ordinary user has a cache'
is "$("${user[@]}" examples/static-libs path)" "$HOME/.cache/govfs/static-libs/libraft" \
    'which is searched too'
like "$(examples/static-libs path 2>&1)" '*ignoring */libraft, which belongs to another user' \
    'but not by another user with the same HOME, for example /tmp'
like "$(fetch env GOV_DEBIANS="$HOME/.cache/govfs")" '*belongs to another user*failed' \
    "nothing is unpacked in another user's cache"
chown -R 0 "$HOME/.cache/govfs"
like "$(examples/static-libs path 2>&1)" '*belongs to another user' \
    "nor is a cache used below another user's ~/.cache"
rm -r home

offline=(env GOV_DEBIAN_MIRROR="copy:$tmp/none" GOV_DEBIAN_FILES=supplied)
like "$(fetch "${offline[@]}")" '*has no file libraft-dev_*failed' 'a missing supplied file is named'
package supplied 0.22.0-1 supplied
like "$(fetch "${offline[@]}")" '*not a supported libraft-dev*failed' 'an unsupported one is refused'
rm supplied/*
package supplied 0.15.0-1 supplied
fetch "${offline[@]}" > /dev/null
is "$(cat "$unpacked/libraft.a")" supplied 'a supported one needs no mirror'

# chooses INSTALLED OFFERED: what examples/deps does about those versions of libraft-dev.
fake() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "bin/$1"; }
chooses() {
	rm -rf cache
	fake dpkg-query 'case $* in *libraft-dev) v='"$1"' ;; *) v=9.0-1 ;; esac
	    [ $v = none ] || echo "install ok installed $v"'
	fake apt-cache "echo '  Candidate: $2'"
	fake apt-get 'case $* in indextargets*) echo lists ;; install*) echo "$@" > installs ;; esac'
	: > installs
	PATH=$tmp/bin:$PATH "${offline[@]}" examples/deps | grep -o "uses Debian's"
	awk '{ print "installs", $NF }' installs
}
is "$(chooses 0.15.0-1 0.15.0-1)" '' 'a supported libraft-dev is enough'
is "$(chooses none 0.22.1-2+b1)" 'installs libraft-dev' 'apt installs one if it can'
for version in '(none)' 0.11.3-1 0.22.0-1build1 0.22.10-1; do
	is "$(chooses none "$version")" "uses Debian's" "an offer of $version is replaced"
done
is "$(chooses 0.22.0-1 0.22.0-1)" "uses Debian's" 'so is an unsupported installation'
is "$(PATH=$tmp/bin:$PATH examples/deps 2>&1)" '' 'the next run does nothing'
system_has 0.22.1
is "$(chooses none '(none)')" '' 'a libraft that was built from source is enough'
done_testing
