# roots.sh: minimal systems that did not build the archive.  Source it after container.sh.
# shellcheck shell=bash disable=SC2154

# The packages that docs/install.md requires, those for optional features, and inotifywait for the
# README's first session.
root_packages=mount,libgcrypt20,libgssapi-krb5-2,libsasl2-modules,inotify-tools

# bootstrap_root SUITE DIR PACKAGES
bootstrap_root() {
	local mirror
	mirror=$("$GOV_SRC/tests/debian-mirror") && "$GOV_SRC/examples/deps" roots || return
	rm -rf --one-file-system "$2"
	TMPDIR=/tmp unshare --mount mmdebstrap --variant=essential --dpkgopt=force-unsafe-io \
	    --include="$root_packages,$3" "$1" "$2" "deb $mirror $1 main"
}

build_root_debian13() { bootstrap_root trixie "$1" libgnutls30t64,libcurl4t64,libarchive13t64; }

# Debian 11's libraries are older than those of Ubuntu 22.04 and RHEL 9.  Its glibc 2.31 is
# replaced.
build_root_old() {
	local glibc=$debians/glibc-2.34 libs=$1/lib/x86_64-linux-gnu file
	[ -d "$glibc" ] || micromamba create -qy -p "$glibc" -c conda-forge sysroot_linux-64=2.34 ||
	    return
	bootstrap_root bullseye "$1" libgnutls30,libcurl4,libarchive13 || return
	rm "$libs"/*-2.31.so
	for file in "$glibc"/x86_64-conda-linux-gnu/sysroot/lib64/*.so.[0-9]; do
		cp --remove-destination "$file" "$libs" || return
	done
	ln -sf /lib/x86_64-linux-gnu/ld-linux-x86-64.so.2 "$1/lib64" && ldconfig -r "$1"
}

# need_root NAME: sets root to the cached directory.
need_root() {
	root=$debians/portable-$1
	cached "$root" "$root_packages" "build_root_$1" "$root"
}
