#!/usr/bin/env bash
# The Ansible role, on two systemd containers that are connected to each other only.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need_container
need_release_package
# With GOV_JOBS, two tests can start this at once, and apt does not wait for its lock.
flock "$GOV_SRC/examples/deps" "$GOV_SRC/examples/deps" deploy ||
    bail_out 'cannot install Ansible'

# container.sh describes one container in its variables; on_b substitutes those of the second.
b_init='' b_job='' b_cgroup=$container_cgroup.b
on_b() {
	local tmp=$tmp/b container_init=$b_init container_job=$b_job container_cgroup=$b_cgroup
	local status=0
	"$@" || status=$?
	b_init=$container_init b_job=$container_job
	return "$status"
}
trap 'on_b container_cleanup $?; container_cleanup $?; tap_cleanup' EXIT
mkdir -p "$tmp"/b/{upper,work,root}
container_boot
on_b container_boot
nsenter -t "$container_init" -n ip link add eth0 type veth peer eth0 netns "$b_init"
inside 'ip address add 192.0.2.1/24 dev eth0; ip link set eth0 up'
on_b inside 'ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up'

# Takes the place of ssh.  A host's address is the process ID of its systemd.
install /dev/stdin "$tmp/ssh" <<'EOF'
#!/bin/bash
exec nsenter -t "${@: -2:1}" -m -n -p -u -i -C env -i HOME=/root \
    PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c "${@: -1}"
EOF
cat > "$tmp/inventory.yaml" <<EOF
govfs:
  hosts:
    a: {ansible_host: "$container_init", govfs_listen: "192.0.2.1:7440"}
    b: {ansible_host: "$b_init", govfs_listen: "192.0.2.2:7440"}
  vars:
    ansible_become: false
    ansible_pipelining: true
    ansible_python_interpreter: /usr/bin/python3
    ansible_ssh_executable: $tmp/ssh
    ansible_ssh_transfer_method: piped
    govfs_package: $package
    govfs_services: {web: www-data}
    govfs_config:
      host: {log: "{{ log | default('info') }}"}
      cluster: {session_ttl_ms: 30000, write_timeout_ms: 30000}
      doors: {etcd: 2379, etcd_auth: none}
EOF
# Ansible refuses a non-blocking standard input, which an earlier test can leave behind.
play() {
	HOME=$tmp LC_ALL=C.UTF-8 ANSIBLE_GATHERING=explicit ansible-playbook \
	    -i "$tmp/inventory.yaml" "$GOV_SRC/examples/deploy/ansible/site.yaml" "$@" \
	    < /dev/null 2>&1
	echo "exit $?"
}

like "$(play)" '*exit 0' 'the first run succeeds'
inside 'gov put /gov/config/file <<< hello' > /dev/null
is "$(on_b inside 'gov cat --strict /gov/config/file')" hello 'the hosts form one cluster'
ok 'the service can take a lock' \
    on_b inside 'runuser -u www-data flock /gov/locks/web/job true'
like "$(play)" '*RECAP* changed=0 * changed=0 *exit 0' 'the second run changes nothing'
like "$(play -l b -e log=wrong -e govfs_package=)" '*failed to validate*exit 2' \
    'an invalid configuration is not installed'
like "$(play -l b -e log=warn -e govfs_package=)" '*Reload govfsd*exit 0' \
    'a new configuration is loaded'

on_b inside 'systemctl stop govfs; rm -r /var/lib/govfs'
inside 'gov member remove b' > /dev/null
like "$(play -l b -e govfs_package=)" '*exit 0' 'a host that has lost its state joins again'
is "$(on_b inside 'gov cat --strict /gov/config/file')" hello 'it serves the files'

# ---- an upgrade from the last release ----

inside 'dpkg --purge govfs' > /dev/null
on_b inside 'dpkg --purge govfs' > /dev/null
version=$(dpkg-deb -f "$package" Version)
hosts_run() { [ "$(inside 'cat /gov/nodes/[ab]/version' | xargs)" = "$1 $1" ]; }
like "$(play -e govfs_package="$release_package")" '*exit 0' 'the role installs that release'
ok 'both hosts run it' wait_for 5 hosts_run "$(dpkg-deb -f "$release_package" Version)"
inside 'gov put /gov/config/file <<< before
	systemd-run -q flock /gov/locks/held sh -c "touch /run/held; sleep infinity"' > /dev/null
wait_for 5 inside 'test -e /run/held'
like "$(play)" '*exit 0' 'the role upgrades it'
is "$(on_b inside 'gov --version; dpkg-query -W govfs' | xargs)" "govfs $version govfs $version" \
    'the programs and the package have the same new version'
ok 'both hosts run that version' wait_for 5 hosts_run "$version"
is "$(on_b inside 'gov cat --strict /gov/config/file')" before 'the files are kept'
exits 9 'so is a lock' on_b inside 'flock -n -E 9 /gov/locks/held true'
like "$(play)" '*RECAP* changed=0 * changed=0 *exit 0' 'another run changes nothing'

dpkg-deb -R "$package" "$tmp/rebuilt" && dpkg-deb -Znone -b "$tmp/rebuilt" "$tmp/rebuilt.deb" >&2
on_b inside 'install -D /dev/stdin /etc/systemd/system/govfs.service.d/fail.conf' <<'EOF'
[Service]
ExecReload=
ExecReload=/bin/false
EOF
like "$(play -l b -e govfs_package="$tmp/rebuilt.deb")" '*Run the installed govfsd*fatal*exit 2' \
    'a rebuild of the same version is installed, and a failed reload fails the run'
done_testing
