#!/usr/bin/env bash
# examples/check-upgrade, which the package and the installer run, beside the last release.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need_release
make_tmp
DIR=$tmp/c GOV=$release/gov GOVFSD=$release/govfsd
check() {
	DPKG_ROOT=$tmp PATH=$release:$PATH GOV_STATE=$(state 1) \
	    "$GOV_SRC/examples/check-upgrade" "$@" 2>&1
}

# An absent host keeps a new cluster of that release at level 1.
GOVFSD=/bin/true cluster up 3 2> /dev/null
ok 'a stopped host can be upgraded' check
cluster start 1 &
cluster start 2
wait $!
cluster ready 60 || bail_out 'two of three hosts accept no writes'
like "$(check; echo "exit $?")" '*at feature level*stop govfs on all hosts*exit 1' \
    'a host below the floor is refused, with the remedy'
cluster start 3
wait_for 10 uses_newest_level 1 "$release"
ok 'a host at the floor can be upgraded' check

conf=$tmp/etc/govfs/govfs.conf top=$(host 1)
configure() { # HOST LINE...
	printf '%s\n' '[host]' "state = $(state "$1")" "mountpoint = $(host "$1")" "${@:2}" |
	    install -D /dev/stdin "$conf"
}
configure 1
is "$(check --steps)" "Steps for $conf:" 'a plain host has no steps'
mkdir -p "$top"/{nacos/config,zk,etcd}
chmod 700 "$top/etcd"
touch "$top"/{nacos/config/cipher-db,config/app.db-shm,zk/public,zk/private}
setfattr -n gov.acl -v 'digest:a:b:cdrwa' "$top/zk/private"
chmod 640 "$top/zk/private"
chmod 755 "$tmp"
install "$GOV" "$tmp"
setpriv --reuid 5001 "$tmp/gov" token create by-user --mount "$top" &> /dev/null
"$GOV" token create by-root --mount "$top" &> /dev/null
configure 1 '[doors]' 'nacos_auth = password' 'etcd_auth = password' '[archive]' 'url = s3://b/p'
steps=$(check --steps)
for finding in ' by-user ' s3://b/p "$top/nacos"$'\n' cipher-db zk/private app.db-shm; do
	like "$steps" "*$finding*" "--steps finds ${finding//[$'\n' ]/}"
done
omits 'by-root|gov/etcd|zk/public|observer' 0 'and nothing that is in order' check --steps
is "$(check)" '' "the installers' check stays silent"
"$GOV" member demote h3 --mount "$top" > /dev/null
configure 3
names_observer() { [[ $(check --steps) == *'this observer'*h3* ]]; }
ok 'an observer has its own step' wait_for 10 names_observer
cluster kill 3
like "$(check --steps; echo "exit $?")" '*cannot ask govfsd*exit 1' 'a stopped host gets no verdict'
done_testing
