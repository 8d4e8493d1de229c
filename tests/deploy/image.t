#!/usr/bin/env bash
# Builds the image with buildah, and runs the pods of the Kubernetes manifests with runc.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_mounts
[ "${1:-}" = isolated ] || exec unshare --mount "$0" isolated
need_container
"$GOV_SRC/examples/deps" deploy || bail_out 'cannot install buildah and runc'
. "$GOV_SRC/tests/deploy/pods.sh"
pods_init
builder() { buildah --root "$work/images" --runroot "$work/run" --storage-driver overlay "$@"; }

build() {
	install -D "$package" "$work/context/build/govfs_0.deb"
	install -D -t "$work/context/examples/deploy" "$deploy/govfs-container"
	builder from --name base scratch &&
	    tar -C "$image" -c --exclude '*.deb' --exclude './usr/share/locale' . |
	    tar -C "$(builder mount base)" -x && builder commit -q --rm base base &&
	    builder build --isolation chroot --pull-never -t govfs -f "$deploy/Containerfile" \
	    --ignorefile "$deploy/Containerfile.dockerignore" --build-arg BASE=localhost/base \
	    --build-arg PACKAGE=prebuilt "$work/context" &&
	    builder inspect --type image govfs > "$work/image.json" &&
	    root=$(builder mount "$(builder from --pull-never govfs)")
}
TMPDIR=$work build > "$tmp/log" 2>&1 || bail_out "no image: $(tail "$tmp/log")"

echo "$root" | tee "$work/govfs.root" > "$work/govfs-mounts.root"
echo GOVFS_DOORS_ETCD=2379 > "$work/govfs.env"

for i in 2 0 1; do start govfs-$i; done
ready govfs-{0,1,2} || bail_out 'the voters do not form a cluster'
is "$(pod govfs-0 sh -c 'id -u; find /dev -name fuse; grep CapBnd /proc/1/status' | xargs)" \
    '7440 CapBnd: 0000000000000000' 'the voters run without root, capabilities or /dev/fuse'
invite() { pod govfs-0 gov invite --role observer > "$work/govfs-mounts/join"; }
wait_for 6 invite
start node
ready node || bail_out 'the mounting host does not join'
file=$work/node/tree/gov/config/file
write() { echo "$1" | dd of="$file" conv=fsync status=none; }
ok 'the mount is writable outside its container' write first
is "$(pod govfs-1 gov cat --strict config/file)" first 'a voter has the write'
ok 'a voter serves HTTPS' wait_for 5 \
    pod govfs-1 curl -fsko /dev/null https://govfs-0.peers.govfs.svc:7441/metrics
ok 'a ready voter has opened the gateway that a variable enables' \
    pod govfs-1 curl -fso /dev/null 127.0.0.1:2379/v3/kv/put -d '{"key": "L2s="}'
ok "govfs-archive finds the container's configuration" \
    pod govfs-1 govfs-archive disable > /dev/null

for leader in govfs-{0,1,2} none; do
	[ "$(pod "$leader" gov status --json | jq -r .role)" != leader ] || break
done
ok 'the leader is killed' runtime delete -f "$leader.$$"
ok 'O5: writes continue' wait_for 6 write second
start "$leader"
ok 'the old leader returns at a new address' ready "$leader"
is "$(pod "$leader" gov cat --strict config/file)" second 'and catches up'

for name in node govfs-{0,1,2}; do runtime delete -f "$name.$$"; done
for i in 0 1 2; do start govfs-$i; done
start node
ok 'all hosts return after a crash, at new addresses' ready govfs-{0,1,2} node
is "$(cat "$file")" second 'the new mount replaces the dead one'
like "$(pod govfs-0 env -u GOVFS_VOTERS GOV_STATE=/tmp/state govfs-container run 2>&1)" \
    '*has no cluster*' 'a host without voters or a token does not start'
done_testing
