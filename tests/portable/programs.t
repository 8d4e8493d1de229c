#!/usr/bin/env bash
# The binary archives of this build: their libraries and symbols, contents and installer.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/portable/archive.sh"
need_archive # fails if a program needs a newer symbol or an unlisted library
cd "$tmp" || exit
exec > output
check=$GOV_SRC/examples/portable/check

ok 'the checksums match' env -C "${archive%/*}" sha256sum -c "${archive%.tar.gz}.sha256"
ok 'the archive is below 15 MB' test "$(stat -c %s "$archive")" -lt 15000000
tar -xf "$archive" && mv "$(basename "$archive" .tar.gz)" host
tar -xf "$client_archive" && mv "$(basename "$client_archive" .tar.gz)" client
ok 'the programs need only the listed libraries' "$check" {host,client}/bin/gov host/sbin/*
like "$("$check" "$GOVFSD" 2>&1; echo $?)" '*GLIBC_2.36 for*fsopen*needs libfuse3.so.3*1' \
    'the ordinary govfsd still uses shared libraries, and fails that check'
omits 'libssh2|mbedtls_|upload-pack' 0 'libgit2 has no transports' strings host/sbin/govfsd
is "$(find client -type f -executable ! -name template)" client/bin/gov \
    'the client archive has only gov'
DIR=$tmp/c
cluster up 1 --no-mount
wait_for 5 sh -c "echo '{{ 6 * 7 }}' | gov put --state '$(state 1)' config/t.j2"
for name in host client; do
	is "$($name/bin/gov render --state "$(state 1)" config/t.j2)" 42 \
	    "the $name archive renders a template"
done
is "$(cd client && echo share/man/*/*)" "$(cd host && echo share/man/*/gov[.-]*)" \
    'it has all manual pages of gov'
like "$(cat client/licenses/VERSIONS)" '*inotify-tools=3*libgit2=1.5*' 'it lists its libraries'
like "$(ls host/licenses/)" '*libfuse3*libjs-codemirror*libraft*' 'the licences are included'
mapfile -t links < <(grep -oP '\]\(\K[^)#:]+(?=[)#])' host/README.md)
ok "the README's links and the guides' scripts are at the top of the archive" \
    env -C host ls -dL "${links[@]}" examples/{instances,register-by-descriptor}
[ -n "${GOV_PORTABLE:-}" ] ||
    like "$(make -n -C "$GOV_BUILD" -o gov portable/gov)" '*> portable/gov.inputs*' \
	'another build links again, because make cannot see that a library was updated'

export DESTDIR=$tmp/root
local=root/usr/local
install -D /dev/null root/var/lib/govfs/identity
install -D /dev/null root/usr/sbin/govfsd
like "$(host/install 2>&1; echo $?)" '*would shadow*1' 'the installer refuses to shadow a package'
ok 'it has installed nothing' test ! -e $local
rm root/usr/sbin/govfsd
touch host/share/govfs/obsolete
ok 'the archive installs' host/install
ok 'with units, manuals and completions' ls $local/lib/systemd/system/govfs.service.d/*.conf \
    $local/share/{man/man8/govfsd.8,bash-completion/completions/gov,govfs/obsolete}
rm host/share/govfs/obsolete
host/install
ok 'an upgrade removes obsolete files' test ! -e $local/share/govfs/obsolete
ok 'the archive uninstalls' $local/share/govfs/install --uninstall
is "$(find root -type f)" root/var/lib/govfs/identity 'only the state remains'
done_testing
