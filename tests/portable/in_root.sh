# in_root.sh ROOT ARCHIVE CLIENT-ARCHIVE PACKAGE: the checks of elsewhere.t for one system.
#
# It runs in its own mount and network namespaces.  govfs runs in an overlay on ROOT, while the
# clients, the object store and the package's host run on this machine.
# shellcheck shell=bash disable=SC2016,SC2317
. "$GOV_SRC/tests/lib.sh"
. "$GOV_SRC/tests/archive.sh"
. "$GOV_SRC/tests/portable/archive.sh"
ip link set lo up
make_tmp
cd "$tmp" || exit
exec > output
mkdir upper work root
mount -t overlay -o "lowerdir=$1,upperdir=$tmp/upper,workdir=$tmp/work" root root || exit
unpack "$2" root/opt/govfs
unpack "$3" root/opt/client
dpkg-deb -x "$4" package

# Every process in the root ends with the first one, which also reaps the daemons.
unshare --mount --pid --fork --kill-child bash -ec '
	cd root
	mount -t proc proc proc
	mount -t sysfs -o ro sys sys
	cp -a /dev/fuse dev
	pivot_root . mnt
	umount -l /mnt
	touch /ready
	sleep infinity & wait' {tap_out}>&- {tap_err}>&- &
trap 'kill -KILL $holder; wait $holder 2> /dev/null; umount -l "$tmp/root"; tap_cleanup' EXIT
holder=$!
wait_for 5 test -e root/ready || bail_out 'cannot enter the root'
init=$(pgrep -P $holder)

hosts=/var/lib/govfs-quickstart
inside() {
	timeout 300 nsenter -t "$init" -m -p env -i HOME=/root \
	    PATH=/opt/govfs/bin:/opt/govfs/sbin:/usr/sbin:/usr/bin:/sbin:/bin \
	    CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' \
	    AWS_ACCESS_KEY_ID="$AWS_ACCESS_KEY_ID" AWS_SECRET_ACCESS_KEY="$AWS_SECRET_ACCESS_KEY" \
	    GOV_ARCHIVE_KEY=/archive.key bash -ec "$1" < /dev/null {tap_out}>&- {tap_err}>&-
}
on_host1() { inside "export GOV_STATE=$hosts/1/state; cd $hosts/1/gov; $1"; }
cluster() { inside "/opt/govfs/examples/cluster $hosts $*"; }
configure() { printf '%s\n' "${@:2}" >> "root$hosts/$1/govfs.conf"; }
readme_blocks() {
	sed -n '/^## First session/,/^## /p' root/opt/govfs/README.md |
	    sed -n "/^\`\`\`$1/,/^\`\`\`/{/^\`\`\`/!p}"
}

mv root/usr/bin/inotifywait root
like "$(inside /opt/govfs/examples/quickstart)" '*host 2 saw *limits*max=10*Stop:*' \
    'the quickstart needs neither a compiler nor inotifywait'
mv root/inotifywait root/usr/bin
is "$(inside "PATH=/usr/bin:/bin; cd /opt/govfs; $(readme_blocks sh)" 2> errors)" \
    "$(readme_blocks text)" "the README's first session prints what it shows"

on_host1 'printf "a\nb\nc\n" | gov put config/lines'
on_host1 'printf "A\nb\nC\n" | gov put config/lines'
is "$(on_host1 'gov blame config/lines' |
    awk 'NR == 1 { new = $1 } { printf "%s %d ", $2, $1 < new }')" \
    'root 0 root 1 root 0 ' 'blame traces an unchanged line to the older revision'

printf '#!/bin/sh\ngrep -q good "$1"\n' |
    install /dev/stdin root/opt/govfs/share/govfs/validators/good
on_host1 'mkdir config/checked; gov attr config/checked gov.check "*.yaml: yaml, *.txt: good"'
ok 'validators accept valid files' \
    on_host1 'cd config/checked; echo "a: 1" | gov put a.yaml; echo good | gov put a.txt'
nok 'a built-in validator rejects' on_host1 'echo "a: [" | gov put config/checked/a.yaml 2>&1'
nok 'a validator program rejects' on_host1 'echo bad | gov put config/checked/a.txt 2>&1'

ok 'a tar file is applied' on_host1 '
	for file in zk/color etcd/color nacos/config/public/DEFAULT_GROUP/color \
	    apollo/shop/default/application.properties; do
		echo color=blue | install -D -m 644 /dev/stdin /release/$file
	done
	tar -C /release -czf /release.tar.gz apollo etcd nacos zk
	gov apply /release.tar.gz ./'
gateway() { cluster "$1" | sed -n 1p; }
is "$(etcdctl --endpoints "$(gateway etcd)" --dial-timeout 60s --command-timeout 60s \
    get --print-value-only /color)" color=blue 'the etcd gateway serves etcdctl'
is "$(curl -sS "http://$(gateway nacos)/nacos/v1/cs/configs?dataId=color&group=DEFAULT_GROUP")" \
    color=blue 'the Nacos gateway serves a file'
is "$(curl -sS "http://$(gateway apollo)/configs/shop/default/application" |
    jq -r .configurations.color)" blue 'the Apollo gateway serves a namespace'

echo ann:secret | install -m 600 /dev/stdin root/passwords
configure 1 '[doors]' 'sasl_passwords = /passwords'
inside 'mv /usr/lib/*/libsasl2.so.2 /usr/lib/*/libcurl.so.4 /'
like "$(cluster zookeeper 2>&1)" '*install the package libsasl2-2*' 'a missing SASL is named'
inside 'cp -P /libsasl2.so.2 /usr/lib/x86_64-linux-gnu'
is "$(python3 - "$(gateway zookeeper)" <<'PYTHON'
import sys
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1], timeout=30, sasl_options={
    "mechanism": "DIGEST-MD5", "username": "ann", "password": "secret"})
client.start(60)
print(client.get("/color")[0].decode())
PYTHON
)" color=blue 'the ZooKeeper gateway serves a client with a SASL login'

ok 'a backup is written and verified' on_host1 'gov backup --history /b; gov backup --verify /b'
store_up
store_uses_tls
cp archive.key ca key root
bucket="$(url one)&ca=/ca"
like "$(inside "govfs-archive verify '$bucket'" 2>&1)" '*install the package libcurl4*' \
    'a missing libcurl is named'
inside 'cp -P /libcurl.so.4 /usr/lib/x86_64-linux-gnu'
port=$(free_port)
sed -i '/^web = /d' "root$hosts/1/govfs.conf"
configure 1 '[archive]' "url = $bucket" '[host]' "web = $port" 'web_certificate = /ca' \
    'web_key = /key'
cluster restart 1
ok 'the archive reaches S3 over TLS' wait_for 9 inside "govfs-archive verify '$bucket'"

client="GOV_API_TOKEN=$(on_host1 'gov token create ci' 2> errors) /opt/client/bin/gov"
client+=" cat --url https://127.0.0.1:$port"
is "$(wait_for 5 inside "$client --ca-file /ca zk/color")" color=blue 'the client reads over TLS'
like "$(inside "$client zk/color" 2>&1)" '*certificate*' 'it refuses an unknown certificate'

PATH=$tmp/package/usr/bin:$tmp/package/usr/sbin:$PATH
export GOV_STATE=$tmp/state
ok "the package's host joins" gov join "$(on_host1 'gov invite' 2> errors)" -c conf \
    --state "$GOV_STATE" --name packaged --listen "127.0.0.1:$(free_port)"
govfsd -c conf --no-mount 2> packaged.log {tap_out}>&- {tap_err}>&- &
wait_for 9 sh -c 'echo mixed | gov put config/mixed'
is "$(on_host1 'gov cat --strict config/mixed')" mixed "its write reaches the archive's hosts"
agree() { local ours; ours=$(gov debug digest) && [ "$ours" = "$(on_host1 'gov debug digest')" ]; }
ok 'both have the same state' wait_for 5 agree
kill $! && wait $!

[ "$tap_failed" = 0 ] || diag "$(tail "root$hosts"/1/*log)"
ok 'the quickstart stops' inside '/opt/govfs/examples/quickstart stop'
inside 'rm /usr/lib/*/libgssapi_krb5.so.2'
like "$(inside '/opt/govfs/install 2>&1 || ls /usr/local/sbin')" '*libgssapi*required packages' \
    'without a required library, the installer installs nothing'
done_testing
