#!/usr/bin/env bash
# install.t: what `make install` brings.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"

[ -f "$GOV_BUILD/Makefile" ] || skip_all 'there is no build'
[ -x "$GOVFSD" ] || skip_all "there is no $GOVFSD"
make_tmp
ok 'make install' make -s -C "$GOV_BUILD" install DESTDIR="$tmp/root" \
    prefix=/usr > "$tmp/out" 2>&1
for f in sbin/govfsd sbin/govfs-archive lib/systemd/system/govfs-archive.timer \
    share/govfs/validators/{nginx,haproxy,sshd,sudoers,toml,json-schema,govfs_view.py} \
    share/govfs/validators/{template,govfs_template/render.py} \
    share/govfs/restart-units \
    sbin/govfs-check lib/systemd/system/govfs-{steps,reload@,render@}.service \
    bin/govfs-{decrypt,reload-service} share/man/man8/govfs-decrypt.8 \
    sbin/govfs-doors sbin/govfs-web bin/gov lib/systemd/system/govfs.service \
    lib/systemd/system/govfs-doors.service share/man/man8/govfs-doors.8 \
    lib/systemd/system/govfs-backup.service \
    lib/systemd/system/govfs-backup.timer lib/systemd/system/govfs-partitions.service \
    lib/systemd/system/govfs{,-doors,-backup,-archive}@.service \
    lib/systemd/system/govfs-{backup,archive}@.timer \
    share/bash-completion/completions/gov share/man/man8/govfsd.8 \
    share/man/man1/gov.1 share/man/man5/govfs.conf.5 share/man/man7/govfs.7 \
    share/doc/govfs/README.md share/doc/govfs/docs/services.md \
    share/man/man7/govfs-consistency.7 share/man/man7/govfs-caveats.7; do
	ok "it brings $f" test -s "$tmp/root/usr/$f"
done
if command -v man > /dev/null; then
	is "$("$GOV" --help | sed -n 's/^  \([a-z]\+\) .*/\1/p' | while read -r name; do
		page=$(man -M "$tmp/root/usr/share/man" -w "gov-$name")
		grep -qw "^.Nm gov-$name" "$page" || echo "$name"
	done)" '' 'man gov-COMMAND finds the page of each command'
else
	skip 'there is no man'
fi
units=$tmp/root/usr/lib/systemd/system
if command -v systemd-analyze > /dev/null; then
	for unit in govfs.service govfs-backup.service govfs-backup.timer govfs-doors.service \
	    govfs-archive.service govfs-archive.timer govfs-{reload,render}@.service; do
		sed "s|^ExecStart=.*/gov |ExecStart=$GOV |
		    s|^ExecStart=.*/govfs-doors|ExecStart=$GOV_BUILD/govfs-doors|
		    s|^ExecStart=.*/govfs-archive|ExecStart=$GOV_BUILD/govfs-archive|
		    s|^ExecReload=.*/govfsd |ExecReload=$GOVFSD |
		    s|^ExecStart=.*/govfsd |ExecStart=$GOVFSD |" "$units/$unit" \
		    > "$tmp/$unit"
	done
	MANPATH=$tmp/root/usr/share/man systemd-analyze verify \
	    "$tmp"/govfs*.{service,timer} > "$tmp/out" 2>&1
	is "$(grep govfs "$tmp/out" | matching -v 'man .* failed')" '' \
	    'systemd finds nothing wrong with the units'
else
	skip 'there is no systemd-analyze'
fi
# shellcheck disable=SC1091,SC2034
complete_words() { # LINE...: what bash would offer for the last word
	PATH=$tmp/root/usr/bin:$PATH bash -c '
		. "$1"; shift
		COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
		_gov; echo "${COMPREPLY[*]}"' - \
	    "$tmp/root/usr/share/bash-completion/completions/gov" "$@"
}
is "$(complete_words gov sta)" status 'commands are completed'
is "$(complete_words gov put --if)" --if-rev 'options too'
DIR=$tmp/c path=$tmp/root/usr/bin:$tmp/root/usr/sbin:/usr/bin:/bin
installed() { env -u GOV -u GOVFSD -u GOV_BUILD -C / PATH="$path" "$@"; }
start_installed() {
	CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' \
	    installed "$tmp/root/usr/share/doc/govfs/examples/cluster" "$DIR" up 2 --no-mount \
	    {tap_out}>&- {tap_err}>&-
}
ok 'the installed programs form a cluster' start_installed
wait_for 5 installed sh -c "echo hello | gov put --state '$(state 1)' config/file" > /dev/null
is "$(installed gov cat --strict --state "$(state 2)" config/file)" hello 'it replicates a write'
cluster down
ok 'make uninstall' make -s -C "$GOV_BUILD" uninstall DESTDIR="$tmp/root" \
    prefix=/usr > "$tmp/out" 2>&1
is "$(find "$tmp/root" -type f)" '' 'leaves nothing'
done_testing
