#!/usr/bin/env bash
# Where the quickstart and tests/run build, on simulated systems.  without_apt.t really builds.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
cd "$tmp" || exit
install -D -t examples/portable "$GOV_SRC/examples/portable/builder"
install -t examples "$GOV_SRC/examples/static-libs"
mkdir bin
for program in dirname grep head sed sort tar; do ln -s "$(command -v $program)" bin; done
fake() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$1"; }
builder() { PATH=$tmp/bin GOV_DEBIANS=/cache examples/portable/builder build 2>&1 || echo failed; }
has_libraft() { fake bin/pkg-config "echo $1"; }
fake bin/id 'echo 0'
fake bin/getconf 'echo glibc 2.35'
fake bin/unshare true
fake bin/ldconfig 'echo "libgcrypt.so.20 (libc6)"'

like "$(builder)" '*found: none*first install:* gnupg2 rsync libsmartcols gnutls *failed' \
    'without apt, the missing packages are named'
like "$(PATH=$tmp/bin GOV_DEBIAN_MIRROR='' "$GOV_SRC/tests/debian-mirror")" '*.debian.org/debian' \
    "and the mirror is Debian's default"

for program in debootstrap gpgv rsync; do fake bin/$program true; done
fake bin/ldconfig 'printf "lib%s (libc6)\n" gcrypt.so.20 smartcols.so.1 gnutls.so.30 \
    gssapi_krb5.so.2 systemd.so.0'
for version in 0.15.0 0.22.1; do
	has_libraft $version
	is "$(builder)" host "libraft $version builds on the host"
done
for version in 0.11.3 0.22.10 0.22.0; do
	has_libraft $version
	like "$(builder)" '*cannot build*rm -rf /cache/12?debian12' \
	    "libraft $version leads to Debian 12"
done

fake bin/apt-get '[ "$*" != indextargets ] || echo "Label: Ubuntu"'
fake bin/dpkg-query true
is "$(builder)" host 'a system with apt builds on the host, whatever its libraft'
like "$(PATH=$tmp/bin GOV_DEBIAN_MIRROR='' "$GOV_SRC/tests/debian-mirror")" '*.debian.org/debian' \
    "another vendor's mirror is not used"
rm bin/apt-get

refuses() { like "$(builder)" "*found: 0.22.0*$1*failed" "$2"; }
fake bin/unshare 'exit 1'
refuses CAP_SYS_ADMIN 'an unprivileged container is refused'
fake bin/id 'echo 1000'
refuses 'as root*examples/portable/build' 'so is an ordinary user'
fake bin/getconf 'echo glibc 2.31'
refuses 'glibc 2.34' 'and an old glibc'
fake bin/getconf 'exit 1'
refuses 'glibc 2.34' 'and another C library'
install -D /dev/null build/Makefile
is "$(builder)" host 'a configured build is used on any system'

key=/usr/share/keyrings/debian-archive-bookworm-stable.gpg
if [ -e $key ]; then
	ok "debian-12.asc is the key in Debian's keyring" \
	    cmp $key <(grep '^[A-Za-z0-9+/]' "$GOV_SRC/tests/debian-12.asc" | base64 -d)
else
	skip "Debian's keyring is not installed"
fi
done_testing
