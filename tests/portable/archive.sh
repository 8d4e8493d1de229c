# archive.sh: the binary archives.  Source it after lib.sh.
# Set GOV_PORTABLE to a directory with existing archives instead of linking those of GOV_BUILD.
# shellcheck shell=bash disable=SC2034,SC2154

# need_archive: sets archive and client_archive.
need_archive() {
	make_tmp
	grep -qx VERSION_CODENAME=bookworm /etc/os-release ||
	    skip_all 'the archive is built on Debian 12'
	if [ -n "${GOV_PORTABLE:-}" ]; then
		cp "$GOV_PORTABLE"/govfs-*-linux-* "$tmp"
	else
		grep -qsx 'prefix = /usr/local' "$GOV_BUILD/Makefile" ||
		    skip_all 'the archive needs a build with the default prefix'
		(flock 9 && make -s -C "$GOV_BUILD" portable > /dev/null &&
		    cp "$GOV_BUILD"/govfs-*-linux-* "$tmp") 9< "$GOV_BUILD/Makefile"
	fi || bail_out 'there is no archive'
	archive=$(echo "$tmp"/govfs-[0-9]*.tar.gz)
	client_archive=$(echo "$tmp"/govfs-client-*.tar.gz)
}

# unpack ARCHIVE DIR
unpack() { mkdir -p "$2" && tar -C "$2" --strip-components=1 -xf "$1"; }
