#!/usr/bin/env bash
# examples/release works on a minimal Debian.  Each of its files is then installed on another one,
# by the commands of docs/install.md, and runs the README's first session.
# GOV_RELEASE_FILES names a directory with existing files to test instead.
# shellcheck disable=SC2016 # the roots expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/deploy/minimal_root.sh"
need_minimal_root

files=${GOV_RELEASE_FILES:-$tmp/builder/12/files}
if [ -z "${GOV_RELEASE_FILES:-}" ]; then
	new_root builder
	ok 'examples/release makes the files' in_root builder \
	    'CFLAGS=-O0 DEB_BUILD_OPTIONS=noopt DEB_CFLAGS_APPEND=-g0 examples/release /files'
	ok 'and refuses a directory that has files' in_root builder \
	    'examples/release /files 2>&1 | grep "not empty"'
fi
is "$(env -C "$files" sha256sum -c SHA256SUMS | sed -E 's/([-_])[0-9].*\.(deb|tar..z)/\1V.\2/' |
    LC_ALL=C sort | xargs)" "$(printf '%s: OK\n' govfs-V.tar.{gz,xz} govfs-client{-V.tar.gz,_V.deb} \
    govfs_V.deb | xargs)" 'the sums cover the source archive, two packages and two binary archives'

readme_blocks() { # LANGUAGE
	sed -n '/^## First session/,/^## /p' "$GOV_SRC/README.md" |
	    sed -n "/^\`\`\`$1/,/^\`\`\`/{/^\`\`\`/!p}"
}

# with_files NAME SCRIPT: on a new system that has the release's files, and no checkout
with_files() {
	new_root "$1" && cp -r "$files" "$tmp/$1/12/files" && readme_blocks sh > "$tmp/$1/12/session" &&
	    in_root "$1" 'find /src -mindepth 1 -delete; cd /files; apt-get update -qq
		export CFLAGS=-O0 CLUSTER_CONF="$(printf "%s = 30000\n" {session_ttl,write_timeout}_ms)"
		'"$2"
}

# check_session NAME DESCRIPTION SCRIPT: the script installs govfs, and starts the three hosts.
check_session() {
	ok "$2 installs and starts" with_files "$1" "$3
		command -v inotifywait || apt-get install -y -qq inotify-tools
		timeout 300 bash /session > /printed"
	is "$(cat "$tmp/$1/12/printed")" "$(readme_blocks text)" "$2 runs the README's first session"
	rm -rf --one-file-system "${tmp:?}/$1"
}

check_session source 'the source archive' '
	apt-get install -y -qq xz-utils
	tar -C /opt -xf govfs-*.tar.xz
	cd /opt/govfs-*
	examples/quickstart'
libraries=$(grep -om1 'apt-get install libgcrypt.*' "$GOV_SRC/docs/install.md")
check_session binary 'the binary archive' "$libraries -y -qq"'
	tar -C /opt -xzf govfs-[0-9]*-linux-*.tar.gz
	cd /opt/govfs-*
	./install
	/usr/local/sbin/govfsd --version
	examples/quickstart'
# The package has no quickstart, so the hosts are started by the one of the binary archive.
check_session package 'the Debian package' '
	apt-get install -y -qq --no-install-recommends ./govfs_*.deb
	tar -C /opt -xzf govfs-[0-9]*-linux-*.tar.gz --wildcards "*/examples/"{cluster,quickstart}
	cd /opt/govfs-*
	GOVFS_PROGRAMS=/usr/bin examples/quickstart'
ok 'the client runs from its archive and from its package' with_files client "$libraries -y -qq"'
	tar -C /opt -xzf govfs-client-*.tar.gz
	/opt/govfs-client-*/bin/gov --version
	apt-get install -y -qq --no-install-recommends ./govfs-client_*.deb
	gov --version'
done_testing
