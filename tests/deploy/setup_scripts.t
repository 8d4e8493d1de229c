#!/usr/bin/env bash
# What the quickstart deletes, and what the archive's installer says about missing libraries.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need cc ldd
make_tmp
cd "$tmp" || exit

quickstart() {
	GOVFS_QUICKSTART=$tmp/dir GOVFS_PROGRAMS=$GOV_BUILD "$GOV_SRC/examples/quickstart" "$@" 2>&1
}
files() { find dir -type f -printf '%P\n' | LC_ALL=C sort | xargs; }
mkdir -p dir/{1,2026}
touch dir/{1/govfs.conf,2026/notes,notes}
like "$(quickstart; echo $?)" '*did not create*1' "the quickstart refuses someone else's directory"
like "$(quickstart stop; echo $?)" '*did not create*1' 'also to stop'
is "$(files)" '1/govfs.conf 2026/notes notes' 'it deletes nothing, not even a cluster'
touch dir/made-by-quickstart
quickstart stop
is "$(files)" '2026/notes made-by-quickstart notes' 'in its own directory, it deletes only hosts'

install -D -t archive "$GOV_SRC/examples/portable/install"
mkdir archive/{bin,sbin}
for program in bin/gov sbin/govfsd sbin/govfs-doors; do
	cc -shared -xc /dev/null -o "libof-${program#*/}.so"
	cc -xc - -o archive/$program -Wl,--no-as-needed -L. -lof-${program#*/} <<< 'int main() {}'
done
like "$(LC_ALL=C DESTDIR=root archive/install 2>&1; echo $?)" \
    '*missing libraries: libof-gov.so libof-govfs-doors.so libof-govfsd.so;*install.md*1' \
    'the installer names the missing libraries of all programs'
ok 'it installs nothing' test ! -e root
done_testing
