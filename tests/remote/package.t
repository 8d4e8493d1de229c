#!/usr/bin/env bash
# The package govfs-client has only the client, and deploy.t passes with its gov.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_package
client=$(echo "${package%/*}"/govfs-client_*.deb)
[ -e "$client" ] || [ -z "${GOV_PACKAGE:-}" ] || skip_all 'no client package is beside GOV_PACKAGE'
files_of() { dpkg-deb -c "$1" | awk '!/^d/ && !/share\/doc\// { print $6 }' | sort; }

is "$(files_of "$client" | grep -v -e /man/ -e template | xargs -n 1 basename | xargs)" 'gov gov _gov' \
    'it has gov and its completions'
is "$(files_of "$client" | grep /man/)" "$(files_of "$package" | grep '/man./gov[.-]')" \
    'it has all manual pages of gov'
like "$(files_of "$client")" '*/gov-put.1.gz*' 'and their aliases'
is "$(files_of "$client" | grep template | xargs -n 1 basename)" \
    "$(basename -a "$GOV_SRC"/src/check/validators/{govfs_template/*.py,template})" \
    'it has the template engine'
for deb in "$client" "$package"; do
	omits python 0 "${deb##*/} installs without Python" dpkg-deb -f "$deb" Depends
done
is "$(comm -23 <(files_of "$client") <(files_of "$package"))" '' 'govfs has these files too'
omits 'fuse|govfs|systemd' 0 'it needs no FUSE and no daemon' dpkg-deb -f "$client" Depends
like "$(dpkg-deb -f "$client" Depends)" '*libarchive*libcurl*libgit2*' \
    'it depends on the libraries that gov loads on first use'
is "$(set -o pipefail; dpkg-deb --ctrl-tarfile "$client" | tar -t | matching 'inst\|rm$')" '' \
    'it runs no scripts'

# dpkg on an empty root, without the scripts of govfs
root=$tmp/root
mkdir -p "$root"/var/lib/dpkg
dpkg-deb -R "$package" "$tmp/host"
rm "$tmp"/host/DEBIAN/{preinst,postinst,prerm,postrm}
dpkg-deb -Znone -b "$tmp/host" "$tmp/host.deb" > /dev/null
run_dpkg() { dpkg --root "$root" --log /dev/null --force-depends "$@" > "$tmp/dpkg" 2>&1; }
ok 'govfs installs over the client' run_dpkg -i "$client" "$tmp/host.deb"
ok 'the client installs beside govfs' run_dpkg -i "$client"
run_dpkg -P govfs-client
ok 'and its removal leaves the host complete' \
    test -x "$root/usr/bin/gov" -a -x "$root/usr/sbin/govfsd"

GOV_CLIENT_PACKAGE=$client "$GOV_SRC/tests/remote/deploy.t" > "$tmp/deploy"
like "$?: $(tail -n 1 "$tmp/deploy")" '0: 1..[1-9]*' 'deploy.t passes with the package'
done_testing
