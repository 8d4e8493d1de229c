#!/usr/bin/env bash
# The archive's installer on noexec file systems, with this build's programs.
[ -n "${IN_NAMESPACE:-}" ] || ! unshare -m true 2> /dev/null ||
    IN_NAMESPACE=1 exec unshare -m bash "$0"
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ -n "${IN_NAMESPACE:-}" ] || skip_all 'needs a mount namespace'
need chattr
make_tmp
cd "$tmp" || exit
exec > output
mkdir -p archive/{bin,sbin,lib/systemd/system/govfs.service.d,share/{govfs,doc/govfs}} noexec
for program in bin/gov sbin/govfsd sbin/govfs-doors; do
	printf '#!/bin/sh\nexec "%s" "$@"\n' "$GOV_BUILD/${program#*/}" |
	    install /dev/stdin archive/$program
done
install "$GOV_SRC/examples/portable/install" archive
install archive/install archive/share/govfs
touch archive/lib/systemd/system/govfs.service{,.d/a.conf} archive/share/doc/govfs/NEWS
mount -t tmpfs -o noexec none noexec
cp -a archive noexec
run_installer() { DESTDIR=$tmp/$2 sh "$1/install" "${@:3}" 2>&1; echo "exit $?"; }

like "$(run_installer noexec/archive root)" 'Installed govfsd*exit 0' 'it installs from noexec'
ok 'and the programs run' root/usr/local/bin/gov --version
like "$(run_installer archive noexec/root)" 'Installed govfsd*exit 0' 'it installs into noexec'
is "$(stat -c %a noexec/root/usr/local/{bin/gov,share/doc/govfs/NEWS} | xargs)" '755 644' \
    'with the right modes'
like "$(run_installer noexec/archive noexec/both)" '*noexec*exit 1' 'with both, it names the cause'
is "$(find noexec/both -type f)" '' 'and installs nothing'
printf '#!/bin/sh\nexit 127\n' | tee archive/bin/gov > noexec/archive/bin/gov
for from in archive noexec/archive; do
	like "$(run_installer $from root)" '*gov does not run*docs/install.md*exit 1' \
	    "a broken program in $from is refused"
done
ok 'the installed one stays' root/usr/local/bin/gov --version
umount noexec

mkdir -p root/gov root/gov.d/{team,used} && touch root/gov.d/used/file
chattr -f +i root/gov root/gov.d/team
like "$(run_installer root/usr/local/share/govfs root --uninstall)" '*exit 0' 'it uninstalls'
is "$(find root/gov* | paste -sd ' ')" 'root/gov.d root/gov.d/used root/gov.d/used/file' \
    'and removes only the empty mount points'
done_testing
