# container.sh: Debian packages of govfs, and a container that runs systemd as PID 1.
# Source it after lib.sh.
#
# The container has its own mounts, network, processes and control group.  Its root is an
# overlay on a minimal Debian that is cached in GOV_DEBIANS, so tests cannot change the cache.
# Set GOV_PACKAGE to test an existing package instead of building one.
# If a test sets container_shared to a directory, containers see that directory as /srv.
# shellcheck shell=bash disable=SC2154

debians=${GOV_DEBIANS:-/var/cache/govfs-debian}
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
image=$debians/systemd-$suite
package=${GOV_PACKAGE:-$GOV_BUILD/package/govfs.deb}
user_unit_debs=/var/cache/user-units
container_cgroup='' container_init='' container_job=''
export DEB_BUILD_OPTIONS='noopt nocheck noautodbgsym' DEB_CFLAGS_APPEND=-g1

# cached DIR KEY COMMAND...: run COMMAND to fill DIR, unless DIR is already complete for KEY.
cached() {
	local dir=$1 key=$2
	shift 2
	mkdir -p "$dir"
	(
		flock 9
		[ "$(cat "$dir/complete" 2> /dev/null)" != "$key" ] || exit 0
		rm -f "$dir/complete"
		"$@" > "$dir.log" 2>&1 9>&- && echo "$key" > "$dir/complete"
	) 9> "$dir.lock" && return
	diag "$(tail -n 20 "$dir.log")"
	bail_out "$1 failed; see $dir.log"
}

build_package() {
	rm -f "${package%/*}"/*.deb
	"$GOV_SRC/examples/deb" "${package%/*}" && mv "${package%/*}"/govfs_*.deb "$package"
}

# need_release_package: sets release_package to the last release's, and adds its dependencies to
# the image.
need_release_package() {
	local commit depends release
	find_release --package || skip_all "$no_release"
	commit=$(last_release) release_package=$release
	depends=$(dpkg-deb -f "$release_package" Depends)
	cached "$image/var/cache/release-$commit" "$depends" build_image "$depends"
}

last_release() { tail -n 1 "$GOV_SRC/tests/releases" | cut -d' ' -f2; }

# build_image DEPENDENCIES
build_image() {
	if [ ! -e "$image/bootstrapped" ]; then
		rm -rf --one-file-system "$image"
		unshare --mount debootstrap --variant=minbase "$suite" "$image" \
		    "$("$GOV_SRC/tests/debian-mirror")" && touch "$image/bootstrapped" || return
	fi
	install_packages "$image" "$1" '
		systemctl disable nginx
		systemctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer \
		    e2scrub_reap.service fstrim.timer console-getty.service systemd-pstore.service'
}

# install_packages ROOT DEPENDENCIES [SCRIPT]: starts none of their services.
install_packages() {
	cp /etc/resolv.conf "$1/etc/resolv.conf"
	printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$1/usr/sbin/policy-rc.d"
	# shellcheck disable=SC2016
	TMPDIR=/tmp DEBIAN_FRONTEND=noninteractive unshare --mount --pid --fork \
	    chroot "$1" sh -ec '
		mount -t proc proc /proc
		apt-get update -qq
		apt-get satisfy -y -qq --no-install-recommends "$0"
		eval "$1"
		rm /usr/sbin/policy-rc.d' "$2" "${3:-}"
}

# need_package: build $package from the sources, on a machine that can run containers.
need_package() {
	local sources
	need_mounts
	grep -qx ID=debian /etc/os-release || skip_all 'the package is built on Debian'
	unshare --mount --net --pid --cgroup --fork true || skip_all 'cannot create namespaces'
	cgroups=$(findmnt -n -f -t cgroup2 -o TARGET)
	[ -w "$cgroups" ] || skip_all 'there is no writable cgroup2 file system'
	need debootstrap
	make_tmp
	sources=$(cd "$GOV_SRC" && find README* Makefile.am configure.ac docs examples man src \
	    -type f -exec sha256sum {} + | sort | sha256sum)
	[ -n "${GOV_PACKAGE:-}" ] || cached "${package%/*}" "$sources" build_package
}

# The packages of user units are only downloaded, because they would change the other tests.
add_test_packages() {
	install_packages "$image" 'age, git, haproxy, python3-jinja2, python3-yaml' "
		systemctl disable haproxy
		apt-get install -y -qq --download-only --no-install-recommends \
		    -o Dir::Cache::archives=$user_unit_debs dbus dbus-user-session libpam-systemd"
}

# need_container: the package, and an image with its dependencies and with what any test needs.
# The image must not change later, while other tests' containers run on it.
need_container() {
	local depends
	need_package
	depends="$(dpkg-deb -f "$package" Depends), attr, curl, iproute2, nginx, systemd"
	depends+=", acl, ca-certificates, python3, python3-apt, tini, tzdata"
	cached "$image" "$depends" build_image "$depends"
	cached "$image$user_unit_debs" 2 add_test_packages
	mkdir "$tmp"/{upper,work,root}
	cp "$package" "$tmp/upper/govfs.deb"
	container_cgroup=$cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/${tmp##*/}
	trap 'container_cleanup $?; tap_cleanup' EXIT
}

# Runs as PID 1.  /proc/sys and /sys are read-only, so systemd cannot configure the real host.
container_exec_init() {
	local device
	mount -t overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" root "$2/root"
	cd "$2/root" || exit
	mount -t proc proc proc
	mount --bind -o ro proc/sys proc/sys
	mount -t sysfs -o ro sys sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mount -t tmpfs -o mode=755 dev dev
	for device in null zero full random urandom tty fuse; do
		cp -a "/dev/$device" dev
	done
	ln -s pts/ptmx dev/ptmx
	[ -z "$3" ] || mount --bind "$3" srv
	pivot_root . mnt
	umount -l /mnt
	mount --make-rshared /
	exec env -i container=govfs-test /usr/bin/setpriv \
	    --bounding-set -sys_module,-sys_time,-sys_rawio,-audit_control,-audit_read \
	    /lib/systemd/systemd
}

# inside SCRIPT: run shell commands in the container.  A deadlock becomes a failure.
inside() {
	timeout -k 5 "${INSIDE_TIMEOUT:-120}" nsenter -t "$container_init" -m -n -p -u -i -C \
	    env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -ec "$1"
}

container_has_booted() {
	container_init=$(pgrep -x -P "$container_job" systemd) &&
	    [[ $(inside 'systemctl is-system-running --wait') =~ running|degraded ]]
}

container_boot() {
	mkdir "$container_cgroup" || bail_out "cannot create $container_cgroup"
	(
		echo 0 > "$container_cgroup/cgroup.procs" &&
		    exec unshare --mount --net --pid --uts --ipc --cgroup --fork --kill-child \
		    bash -ec "$(declare -f container_exec_init); container_exec_init \"\$@\"" \
		    init "$image" "$tmp" "${container_shared:-}"
	) < /dev/null > "$tmp/console" 2>&1 {tap_out}>&- {tap_err}>&- &
	container_job=$!
	wait_for 12 container_has_booted || bail_out "systemd did not boot: $(cat "$tmp/console")"
}

# container_stop SIGNAL: RTMIN+4 is an orderly shutdown, KILL a crash.
container_stop() {
	kill -s "$1" "${container_init:-$container_job}"
	wait "$container_job" 2> /dev/null
	container_init='' container_job=''
	wait_for 5 find "$container_cgroup" -depth -type d -delete
}

container_cleanup() {
	if [ -n "$container_init" ] && [ "$tap_failed$tap_done" != 01 ]; then
		diag "$(inside "journalctl -q -n ${LOG_LINES:-40}")"
	fi
	[ -z "$container_job" ] || container_stop KILL
	return "$1"
}
