# pods.sh: runs the pods of the Kubernetes manifests with runc.  Source it after lib.sh, in a
# private mount namespace.  The voters are govfs-0 to govfs-2, and "node" mounts the tree.
#
# All state is in files below $work, so the functions also work in pipelines.  Write the root
# file system of a namespace's image to $work/NAMESPACE.root; pod_spec.py lists the other files.
# shellcheck shell=bash disable=SC2154

deploy=$GOV_SRC/examples/deploy

pods_init() {
	work=$tmp/pods
	mkdir "$work"
	mount -t tmpfs --make-shared -o mode=755 pods "$work"
	mkdir "$work"/{govfs,govfs-mounts}
	install -d -o 7440 "$work/bucket"
	touch "$work"/{switch,hosts,govfs.env,govfs-mounts.env}
	unshare --net="$work/switch" ip link add br0 up type bridge
	trap 'pods_cleanup $?; tap_cleanup' EXIT
}

pods_cleanup() {
	local name
	[ "$tap_failed$tap_done" = 01 ] || diag "$(tail -n "${LOG_LINES:-15}" "$work"/*/log)"
	for name in $(runtime list -q); do runtime delete -f "$name"; done
	umount -l "$work"
	return "$1"
}

runtime() { runc --root "$work/runc" "$@" {tap_out}>&- {tap_err}>&-; }
pod() { runtime exec "$1.$$" "${@:2}"; }
is_running() { runtime state "$1.$$" 2> /dev/null | grep -q '"running"'; }
is_stopped() { ! is_running "$1"; }
ready() {
	local name
	for name; do wait_for 9 pod "$name" govfs-container ready || return; done
}

# connect NAME: prints a new network namespace.  Like a pod, a container has a new address after
# every start.  If the file $work/ipv6 exists, that address is IPv6.
connect() {
	local net n address prefix others
	net=$(mktemp "$work/net.XXXXXX")
	n=$(find "$work" -maxdepth 1 -name 'net.*' | wc -l)
	address=192.0.2.$n prefix=24
	[ ! -e "$work/ipv6" ] || address=2001:db8::$n prefix='64 nodad'
	unshare --net="$net" sh -ec "ip link set lo up
	    ip link add eth0 up type veth peer v$n netns $work/switch
	    ip address add $address/$prefix dev eth0"
	nsenter --net="$work/switch" ip link set "v$n" up master br0
	others=$(grep -v " $1\." "$work/hosts")
	printf '%s\n' "$others" "$address $1.peers.govfs.svc" > "$work/hosts"
	echo "$net"
}

# start NAME: does the kubelet's job.
start() {
	local dir=$work/$1 manifest=voters namespace=govfs
	[ "$1" != node ] || manifest=mounts namespace=govfs-mounts
	mkdir -p "$dir/tree"
	install -d -m 2775 -g 7440 "$dir"/{state,backups,tmp}
	/usr/bin/python3 "$GOV_SRC/tests/deploy/pod_spec.py" "$deploy/kubernetes/$manifest.yaml" \
	    "$dir" "$(cat "$work/$namespace.root")" "$(connect "$1")" > "$dir/config.json"
	runtime run -d -b "$dir" "$1.$$" < /dev/null >> "$dir/log" 2>&1 ||
	    bail_out "$1 does not start"
}

# stop NAME: like the deletion of a pod.  The volume of a deleted claim goes with the pod.
stop() {
	if is_running "$1"; then
		runtime kill "$1.$$" TERM
		wait_for 3 is_stopped "$1"
	fi
	runtime delete -f "$1.$$"
	[ ! -e "$work/$1/state.deleted" ] || rm -r "$work/$1"/state{,.deleted}
}

replace() {
	local name
	for name; do stop "$name" && start "$name" && ready "$name" || return; done
}

# kubectl -n NAMESPACE ...: the commands that the guides use, and the controllers' reactions.
kubectl() {
	local namespace=$2 pods=(govfs-{2,1,0}) name
	shift 2
	[ "$namespace" = govfs ] || pods=(node)
	case $* in
	'exec '*' -- '*) pod "$2" "${@:4}" ;;
	'create secret generic govfs-join --from-file=join=/dev/stdin')
		[ ! -e "$work/$namespace/join" ] && cat > "$work/$namespace/.join" &&
		    mv "$work/$namespace"/{.join,join}
		;;
	'delete secret govfs-join') rm "$work/$namespace/join" ;;
	'delete pvc --wait=false '*)
		for name in "${@:4}"; do
			name=${name#state-}
			touch "$work/$name/state.deleted"
			is_running "$name" || stop "$name"
		done
		;;
	'delete pod '*)
		for name in "${@:3}"; do stop "$name"; done
		for name in "${@:3}"; do start "$name"; done
		;;
	'scale statefulset/govfs --replicas=0') for name in "${pods[@]}"; do stop "$name"; done ;;
	'scale statefulset/govfs --replicas=3') for name in "${pods[@]}"; do start "$name"; done ;;
	'wait --timeout=5m --for=delete pod --all') ;;
	'wait --timeout=5m --for=condition=Ready pod/'*) ready "${4#pod/}" ;;
	'rollout status '*) ready "${pods[@]}" ;;
	'set env '*)
		printf '%s\n' "${@:4}" | sed '/=/!s/-$/=/' >> "$work/$namespace.env"
		is_stopped "${pods[0]}" || replace "${pods[@]}"
		;;
	'set image '*) echo "${4#govfs=}" > "$work/$namespace.root" && replace "${pods[@]}" ;;
	*) bail_out "kubectl $* is not simulated" ;;
	esac
}
