#!/usr/bin/env bash
# Follows docs/containers.md on Debian's Docker Engine, with a current Compose from conda-forge.
# The engine runs on a systemd machine without outside links, which also serves Debian's packages.
# The image compiles govfs twice, unless GOV_PACKAGE names a package to install instead.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/servers/helpers.sh"
need micromamba
need_container
need dpkg-scanpackages
page=containers.md engine=$debians/docker-$suite

# What the Containerfile installs, and what examples/deb does.
wanted=$({
	sed -n '/apt-get install/,/&&/p' "$deploy/Containerfile" |
	    sed '1d; s,/tmp/[^ ]*,,; s/[&\\]//g'
	[ -n "${GOV_PACKAGE:-}" ] || sed -n "s/^\(run\|deb\)='\(.*\)'/\2/p" "$GOV_SRC/examples/deps"
	[ -n "${GOV_PACKAGE:-}" ] || "$GOV_SRC/examples/deps" list
} | xargs | sed 's/ /, /g')", $(dpkg-deb -f "$package" Depends)"

build_engine() {
	local base=$engine/opt/base
	derive_root "$image" "$engine" 'docker.io, iptables' \
	    'systemctl disable docker.service docker.socket containerd.service' &&
	    micromamba create -q -y -p "$engine/opt/compose" --override-channels -c conda-forge \
	    'docker-compose>=2' &&
	    install -D -t "$engine/usr/local/lib/docker/cli-plugins" \
	    "$engine/opt/compose/bin/docker-compose" &&
	    derive_root "$minimal" "$base" apt "apt-get clean
	        apt-get satisfy -y -qq --no-install-recommends --download-only '$wanted'" &&
	    mv "$base/var/cache/apt/archives" "$engine/opt/packages" &&
	    env -C "$engine/opt/packages" sh -c 'dpkg-scanpackages . > Packages' &&
	    rm -r "$base"/var/lib/apt/lists/* &&
	    echo 'deb [trusted=yes] http://172.17.0.1:8000 ./' > "$base/etc/apt/sources.list" &&
	    echo force-unsafe-io > "$base/etc/dpkg/dpkg.cfg.d/no-fsync"
}
cached "$minimal" "$suite" bootstrap_minimal
cached "$engine" "$wanted" build_engine

image=$engine
container_boot
exec > "$tmp/output"
run_on() { INSIDE_TIMEOUT=1500 inside "set -o pipefail; cd /src; $2"; }
run() { run_on a "$1"; }
compose() { run "cd examples/deploy; docker compose $1 2>&1"; }

tar -C "$GOV_SRC" -c --exclude ./.git --exclude ./build . | inside 'mkdir /src; tar -C /src -x'
[ -z "${GOV_PACKAGE:-}" ] || run 'install -D /govfs.deb build/govfs_0.deb'
# Of the kernel's settings, only those of this machine's own network become writable.
run 'mount --mkdir -t proc proc /run/proc && mount --bind /run/proc/sys/net /proc/sys/net
	mount --mkdir -t tmpfs layers /var/lib/docker
	mkdir -p /etc/docker && echo "{\"dns\": [\"172.17.0.1\"]}" > /etc/docker/daemon.json
	: > /etc/resolv.conf
	systemctl start docker
	systemd-run -q python3 -m http.server -b 172.17.0.1 -d /opt/packages 8000
	tar -C /opt/base -c . | docker import -c "ENV DEB_BUILD_OPTIONS=noopt" - debian:12-slim' ||
    bail_out 'Docker does not start'
diag "$(run 'docker --version')"

for buildkit in 0 1; do
	diag "DOCKER_BUILDKIT=$buildkit"
	run 'cd examples/deploy; docker compose down -v 2>&1; docker rmi govfs 2>&1 || :'
	placeholders['docker build']="DOCKER_BUILDKIT=$buildkit docker build"
	placeholders['docker build']+=${GOV_PACKAGE:+ --build-arg PACKAGE=prebuilt}
	follow $page 'Build the image and start three hosts'
	ok 'another host reads the file' grep -x max=10 "$tmp/guide.out"
done
is "$(run 'docker volume ls -q' | grep -x 'deploy_.' | xargs)" 'deploy_a deploy_b deploy_c' \
    'the state volumes have the names that docker-compose 1 gave them'
compose 'kill a'
ok 'two voters accept writes' wait_for 9 compose 'exec -T b gov put config/later <<< 1'
compose down && compose 'up -d --wait'
is "$(compose 'exec a gov cat --strict config/limits config/later' | xargs)" 'max=10 1' \
    'new containers find the data in those volumes'

# ---- A daemon in a container mounts the tree ----
run 'format="{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}} {{.Config.Hostname}}"
	docker inspect -f "$format" $(docker ps -q) >> /etc/hosts'
guide_run a 'docker exec deploy-a-1 gov invite --role observer'
placeholders['docker run --name']='docker run -d --name'
placeholders[IMAGE]=govfs
follow $page 'Mount the tree from a container'
ok 'the machine sees the mount' wait_for 9 run 'grep -x max=10 /srv/govfs-ro/gov/config/limits'
wait_for 9 run 'grep ^ok /srv/govfs-ro/gov/.gov/health'
follow $page 'Use the tree from a container'
ok 'another container reads it' grep ^ok "$tmp/guide.out"
like "$(run 'docker run --user 0 -v /srv/govfs-ro:/srv/govfs-ro:rslave govfs \
	touch /srv/govfs-ro/gov/config/no 2>&1')" '*Read-only file system*' 'and cannot write there'
run 'docker stop govfs; umount -l /srv/govfs{,-ro}/gov; rm -r /var/lib/govfs'
compose 'down -v'

# ---- The package mounts the tree ----
run 'dpkg -i /govfs.deb 2>&1; gov init --listen 127.0.0.1:7440 2>&1; systemctl stop govfs
	sed -i "/^\[host\]/a mountpoint = /srv/govfs/gov" /etc/govfs/govfs.conf'
follow $page 'Let a container write'
ok 'a container writes' wait_for 9 run 'docker run --user 0 -v /srv/govfs:/srv/govfs:rslave govfs \
	touch /srv/govfs/gov/config/yes && test -e /gov/config/yes'
for section in 'Build the image and start three hosts' 'Use the tree from a container' \
    'Mount the tree from a container'; do
	followed_all $page "$section"
done
exec >&"$tap_out"
done_testing
