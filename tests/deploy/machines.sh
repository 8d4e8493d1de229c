# Up to four containers, a to d, on a private network.  Source it after need_container.
# shellcheck shell=bash disable=SC2154,SC2317

declare -A inits boots addresses=([a]=10.0.0.1 [b]=10.0.0.2 [c]=10.0.0.3 [d]=10.0.0.4)
site=$tmp cgroup=$container_cgroup

# machine HOST COMMAND...: runs a function of container.sh for that host.
machine() {
	local name=$1 tmp=$site/$1 container_cgroup=$cgroup.$1 status=0
	local container_init=${inits[$1]:-} container_job=${boots[$1]:-}
	"${@:2}" || status=$?
	inits[$name]=$container_init boots[$name]=$container_job
	return "$status"
}
power_off() {
	local name
	for name in "${!inits[@]}"; do machine "$name" container_cleanup 0; done
	return "$1"
}
trap 'power_off $?; tap_cleanup' EXIT
run_on() { machine "$1" inside "set -o pipefail; cd /root; $2"; }

# Host a has the bridge, so it stays up.
boot() {
	mkdir -p "$site/$1"/{upper/{etc,root},work,root}
	[ -e "$site/$1/upper/etc/hostname" ] || echo "$1" > "$site/$1/upper/etc/hostname"
	[ -e "$site/$1/upper/root/govfs.deb" ] || cp "$package" "$site/$1/upper/root/govfs.deb"
	machine "$1" container_boot
	if [ "$1" = a ]; then
		run_on a 'ip link add eth0 up type bridge'
	else
		run_on a "ip link delete $1-port 2> /dev/null || :"
		nsenter -t "${inits[a]}" -n ip link add "$1-port" up master eth0 type veth \
		    peer eth0 address "02:00:00:00:00:0$1" netns "${inits[$1]}"
	fi
	run_on "$1" "ip link set eth0 up; ip address add ${addresses[$1]}/8 dev eth0"
}
