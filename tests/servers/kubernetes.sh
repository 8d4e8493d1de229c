# kubernetes.sh: builds the images, and controls the node of node.sh.  Source it after helpers.sh.
# shellcheck shell=bash disable=SC2154

node_root=$debians/node-$suite images=$GOV_BUILD/images

builder() { buildah --root "$tmp/buildah" --runroot "$tmp/runroot" --storage-driver overlay "$@"; }

# derive_image NAME INSTRUCTION...
derive_image() {
	printf '%s\n' 'FROM localhost/govfs' "${@:2}" > "$tmp/context/derived"
	builder build --pull-never -t "$1" -f "$tmp/context/derived" "$tmp/context"
}

# The base has only what Debian always has, so the Containerfile must install everything else.
build_images() {
	local name old=$tmp/context/old/bin
	install -D "$package" "$tmp/context/build/govfs_0.deb"
	install -D -t "$tmp/context/examples/deploy" "$deploy/govfs-container"
	install -s -D -t "$old" "$release"/{gov,govfsd,govfs-{archive,check,doors,web}}
	git -C "$GOV_SRC" show "$previous:examples/deploy/govfs-container" |
	    install /dev/stdin "$old/govfs-container"
	builder from --name base scratch &&
	    tar -C "$minimal" -c --exclude '*.deb' --exclude ./usr/share/locale . |
	    tar -C "$(builder mount base)" -x && builder commit -q --rm base base &&
	    builder build --isolation chroot --pull-never -t govfs -f "$deploy/Containerfile" \
	    --ignorefile "$deploy/Containerfile.dockerignore" --build-arg BASE=localhost/base \
	    --build-arg PACKAGE=prebuilt "$tmp/context" &&
	    derive_image previous 'COPY old /usr/local' &&
	    derive_image pause 'CMD ["sleep", "infinity"]' || return
	for name in govfs previous pause; do
		builder push -q "$name" "oci:$tmp/layout:localhost/$name:latest" || return
	done
	tar -C "$tmp/layout" -cf "$images/all.tar" .
}

need_node() {
	local tools='containerd, containernetworking-plugins, curl, dnsmasq-base, iproute2'
	tools+=', iptables, jq, openssl, runc, tini'
	need_package
	"$GOV_SRC/examples/deps" deploy || bail_out 'cannot install buildah'
	cached "$minimal" "$suite" bootstrap_minimal
	cached "$node_root" "$tools" derive_root "$minimal" "$node_root" "$tools"
	mount --mkdir -t tmpfs layers "$tmp/buildah"
	cached "$images" "$(cat "$package" "$deploy"/{Containerfile,govfs-container} | sha256sum)" \
	    build_images
	umount -l "$tmp/buildah"
}

node_control() { "$GOV_SRC/tests/servers/node.sh" "$tmp/node" "$@" {tap_out}>&- {tap_err}>&-; }
on_node() { node_control run timeout -k 5 900 "$@"; }
run_on() { on_node bash -eo pipefail -c "$2"; }
kubectl() { on_node kubectl "$@"; }
mc() { on_node env "${minio_env[@]}" mc "$@"; }

node_up() {
	trap 'node_cleanup $?; tap_cleanup' EXIT
	node_control up "$node_root" "$servers" "$images" >&2 || bail_out 'the node does not boot'
	tar -C "$GOV_SRC" -c examples/deploy | on_node tar -x
	on_node env "${minio_env[@]}" setsid -f minio server /kube/minio &> "$tmp/minio.log"
}

node_cleanup() {
	[ "$tap_failed$tap_done" = 01 ] || diag "$(run_on node "kubectl get pods -A
	    tail -n ${LOG_LINES:-15} /var/log/pods/*/*/*.log" 2>&1)"
	node_control down
	return "$1"
}

# pod NAME COMMAND...: in a voter, in an application, or in the DaemonSet's pod, which is "node".
pod() {
	case $1 in
	govfs-*) kubectl -n govfs exec -i "$1" -- "${@:2}" ;;
	node) kubectl -n govfs-mounts exec -i daemonset/govfs-mount -- "${@:2}" ;;
	*) kubectl exec -i "$1" -- "${@:2}" ;;
	esac
}

# Like wait_for, but it leaves the processors to the node: each kubectl is expensive.
eventually() { wait_for 30 or_pause "$@" > /dev/null; }
or_pause() { "$@" || ! sleep 2; }

ready() {
	local name
	for name; do eventually pod "$name" govfs-container ready || return; done
}

# signal_container SIGNAL POD-NAME-PATTERN
signal_container() {
	local filter="labels.\"io.kubernetes.pod.name\"~=$2"
	filter+=',labels."io.kubernetes.container.name"==govfs'
	run_on node "export CONTAINERD_NAMESPACE=k8s.io
	    ctr tasks kill -s $1 \$(ctr tasks ls -q | grep -Ff <(ctr containers ls -q '$filter'))"
}
