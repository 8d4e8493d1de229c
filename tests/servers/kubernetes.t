#!/usr/bin/env bash
# Follows docs/containers.md on a real Kubernetes node, with the real image and MinIO.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/servers/helpers.sh"
. "$GOV_SRC/tests/servers/kubernetes.sh"
exec < /dev/null
page=containers.md previous=$(last_release) tree=/srv/govfs/gov view=/srv/govfs-ro/gov

put() { pod "$1" sh -c "echo $2 | gov put config/file"; }
app_has() { [ "$(pod app cat "$view/config/file")" = "$1" ]; }
has_alarm() { pod "$1" gov health | grep -q "$2"; }
has_logged() { kubectl -n govfs logs "$1" | grep -q "$2"; }
is_writable() { run_on node "echo $1 | dd of=$tree/config/file conv=fsync status=none"; }
has_console() { pod "$1" curl -m 20 -fsko /dev/null "https://$2.govfs.svc:7441/"; }
replace_node_pod() { kubectl -n govfs-mounts delete pod --all > /dev/null && ready node; }

# The file has "kept" between the scenarios.
has_recovered() {
	ready govfs-2
	is "$(pod govfs-2 gov cat --strict config/file)" kept "$1: the data has survived"
	eventually put govfs-2 "new$tap_n"
	ok "$1: the application follows the cluster" eventually app_has "new$tap_n"
	eventually put govfs-2 kept
	ok "$1: the cluster is healthy" eventually pod govfs-0 gov health
}

join_the_others() {
	follow $page 'Join the other hosts' 1
	ok "the node's alarm names the cause" eventually has_alarm node 'belongs to another cluster'
	follow $page 'Join the other hosts' 2
}

upgrade() {
	local name
	for name in voters mounts; do
		git -C "$GOV_SRC" show "$previous:examples/deploy/kubernetes/$name.yaml" |
		    sed 's,localhost/govfs,localhost/previous,' | kubectl apply -f - > /dev/null
	done
	ready govfs-{0,1,2} || bail_out 'the previous release does not start'
	pod govfs-0 gov invite --role observer | kubectl -n govfs-mounts create secret generic \
	    govfs-join --from-file=join=/dev/stdin > /dev/null
	ready node && put govfs-0 kept
	placeholders[IMAGE]=localhost/govfs
	follow $page Upgrade
	is "$(on_node cat $tree/config/file)" kept 'the upgrade keeps the data'
	eventually pod govfs-0 gov invite --role observer --disposable
	kubectl -n govfs-mounts delete secret govfs-join > /dev/null
	follow $page Kubernetes 1
	follow $page Kubernetes 2
	eventually on_node test -e $view/config/file
}

admission() {
	ok 'the manifests apply without warnings' kubectl --warnings-as-errors apply \
	    --validate=strict -f examples/deploy/kubernetes > /dev/null
	like "$(kubectl -n govfs run root --image localhost/govfs --privileged 2>&1)" \
	    '*violates PodSecurity*' "the voters' namespace refuses privileged pods"
	is "$(pod govfs-0 sh -c 'id -u; find /dev -name fuse; grep CapBnd /proc/1/status' |
	    xargs)" '7440 CapBnd: 0000000000000000' 'voters need no root, capability or /dev/fuse'
	ok 'the Service reaches a voter' eventually has_console govfs-1 govfs
}

application() {
	local change
	{
		printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: app}\n'
		sed -n '/^```yaml/,/^```/{/^```/!p}' "$GOV_SRC/docs/$page" |
		    sed -E 's,^( *)image: IMAGE,\1image: localhost/pause\n\1imagePullPolicy: Never,'
		echo '  securityContext: {runAsUser: 0}'
	} | kubectl apply -f - > /dev/null
	ok "the guide's volume shows the tree" eventually app_has kept
	pod app python3 - "$view/config/file" > "$tmp/errors" <<-'PY' &
		import errno, os, sys, time
		seen = set()
		open("/tmp/reading", "w").close()
		while os.path.exists("/tmp/reading"):
		    try:
		        open(sys.argv[1]).close()
		    except OSError as error:
		        seen.add(errno.errorcode[error.errno])
		    time.sleep(0.005)
		print(*seen - {"ECONNABORTED"})
	PY
	eventually pod app test -e /tmp/reading
	ok "the node's pod is replaced" replace_node_pod
	ok 'and killed' signal_container KILL govfs-mount
	ready node
	pod app rm /tmp/reading
	wait $!
	is "$(cat "$tmp/errors")" ENOTCONN 'meanwhile, no file seems to be missing'
	is "$(on_node grep -cE " ($tree|$view) " /proc/self/mountinfo)" 4 'mounts do not pile up'
	for change in 'echo x > file' 'rm file' 'touch new' 'echo x | gov put file'; do
		like "$(pod app sh -c "unset GOV_STATE; cd $view/config; $change" 2>&1)" \
		    '*ead-only*' "root in the application cannot run: $change"
	done
	ok 'gov log works there' pod app env -u GOV_STATE gov log "$view/config/file" > /dev/null
}

# The voters start from nothing, with the same cluster ID.
new_voters() {
	local name
	for name in govfs-{0,1,2}; do pod "$name" govfs-container backup > /dev/null; done
	follow $page 'Restore the cluster' 1
	kubectl -n govfs set env statefulset/govfs GOVFS_DOORS_ETCD=2379 \
	    GOVFS_DOORS_ETCD_AUTH=none GOVFS_TRACE_ONE_IN=1 \
	    GOVFS_TRACE_ENDPOINT=http://127.0.0.1:4318 > /dev/null
	kubectl -n govfs scale statefulset/govfs --replicas=3 > /dev/null
	for name in govfs-{0,1,2}; do
		ok "$name creates no empty cluster while it has backups" \
		    eventually has_logged "$name" 'not creating an empty cluster'
	done
	for name in govfs-{0,1,2}; do
		pod "$name" sh -c 'cd "$GOVFS_BACKUPS" && mkdir old && mv govfs-*.history old'
	done
	ready govfs-{0,1,2} && put govfs-0 kept
	follow $page 'Join the other hosts' 2
	has_recovered 'new voters'
}

image_features() {
	ok 'a ready voter has opened the gateway that a variable enables' \
	    pod govfs-1 curl -fso /dev/null 127.0.0.1:2379/v3/kv/put -d '{"key": "L2s="}'
	ok "govfs-archive finds the container's configuration" \
	    pod govfs-1 govfs-archive disable > /dev/null
	like "$(pod govfs-0 timeout 200 python3 - <<-'PY'
		import socket, subprocess
		collector = socket.create_server(("127.0.0.1", 4318))
		subprocess.run(["gov", "put", "config/traced"], input=b"x", check=True)
		print(collector.accept()[0].recv(15))
	PY
	)" '*POST /v1/traces*' 'the image exports traces'
	pod node python3 - $tree/config/checked <<-'PY'
		import os, sys
		os.mkdir(sys.argv[1])
		with open(sys.argv[1] + "/schema.json", "w") as schema:
		    schema.write('{"required": ["port"]}')
		os.setxattr(sys.argv[1], "gov.check", b"schema.json: json-schema")
	PY
	ok 'json-schema accepts a valid file' \
	    pod govfs-0 sh -c 'gov sync && gov put config/checked/a.yaml' <<< 'port: 1' > /dev/null
	like "$(pod govfs-0 gov put config/checked/a.yaml <<< 'host: a' 2>&1)" \
	    "*'port' is a required*" 'and rejects an invalid one'
	like "$(pod govfs-0 env -u GOVFS_VOTERS GOV_STATE=/tmp/state govfs-container run 2>&1)" \
	    '*has no cluster*' 'a host without voters or a token does not start'
}

n_starts() { kubectl -n govfs logs govfs-0 | grep -c 'govfsd: serving'; }
has_reloaded() { [ "$(n_starts)" -gt "$1" ]; }
signals() {
	local before leader
	before=$(n_starts)
	signal_container HUP govfs-0
	ok 'SIGHUP reloads govfsd' eventually has_reloaded "$before"
	ok 'and the container goes on' ready govfs-0
	for leader in govfs-{0,1,2}; do
		[ "$(pod "$leader" gov status --json | jq -r .role)" != leader ] || break
	done
	ok 'the leader is killed' signal_container KILL "$leader"
	ok 'O5: writes continue' eventually is_writable kept
	ok 'the old leader returns' ready "$leader"
}

reimaged_node() {
	local id
	id=$(on_node cat $tree/nodes/node1/id)
	on_node mv /var/lib/govfs /var/lib/govfs.lost
	ok 'a node with an empty disk rejoins without an operator' replace_node_pod
	nok 'as a new member' on_node grep -q "$id" $tree/nodes/node1/id
	ok 'and its application has the tree again' eventually app_has kept
}

one_voter_lost() {
	follow $page 'Replace a voter' 1
	eventually pod govfs-2 test -e /var/lib/govfs/state/key
	follow $page 'Keep the member ID'
	eventually pod govfs-0 gov health
	follow $page 'Replace a voter' 1
	follow $page 'Replace a voter' 2
	has_recovered 'replaced voter'
}

quorum_lost() {
	kubectl -n govfs scale statefulset/govfs --replicas=1 > /dev/null
	eventually has_alarm govfs-0 'gov recover --from-this-host'
	ok 'the console answers without a quorum' eventually has_console node console
	kubectl -n govfs scale statefulset/govfs --replicas=3 > /dev/null
	ready govfs-{0,1,2}
	follow $page 'Recover from quorum loss' 1
	eventually has_alarm govfs-0 'gov recover --from-this-host'
	ok "the survivor's console answers at its own name" eventually has_console node govfs-0.peers
	follow $page 'Recover from quorum loss' 2
	join_the_others
	has_recovered 'quorum loss'
}

backups() {
	local dir=/var/backups/govfs
	ok 'a scheduled backup exists' eventually pod govfs-0 sh -c "ls $dir/*.history"
	pod govfs-0 env GOVFS_BACKUPS=/usr govfs-container backup &> /dev/null
	ok 'a failed backup raises an alarm' eventually has_alarm govfs-0 'govfs-container backup'
	pod govfs-0 sh -c 'gov put config/newest && govfs-container backup' <<< yes > /dev/null
	ok "the alarm's remedy clears it" eventually pod govfs-0 gov health
	like "$(pod govfs-0 env GOV_STATE=/tmp/state GOVFS_RESTORE=/any govfs-container run 2>&1)" \
	    '*not restoring*' 'a restore is refused while voters are running'
	pod govfs-0 gov backup $dir/plain.tar > /dev/null
	like "$(pod govfs-0 env -u GOVFS_VOTERS GOV_STATE=/tmp/state GOVFS_RESTORE=$dir/plain.tar \
	    govfs-container run 2>&1)" '*has no history*' 'a plain backup needs a mount'
	put govfs-0 lost
}

restore_backup() {
	local block
	prepare_bucket cluster || bail_out "MinIO does not work: $(tail "$tmp/minio.log")"
	kubectl -n govfs create secret generic govfs-files \
	    --from-literal="archive.key=$(openssl rand -hex 32)" \
	    --from-literal="archive.credentials=$(credentials_of cluster)" > /dev/null
	follow $page 'Restore the cluster' 1
	kubectl -n govfs set env statefulset/govfs GOVFS_RESTORE=/var/backups/govfs/typo \
	    GOVFS_ARCHIVE_URL=s3://backups/prod AWS_ENDPOINT_URL=http://192.0.2.1:9000 > /dev/null
	kubectl -n govfs scale statefulset/govfs --replicas=3 > /dev/null
	ok 'after a wrong name, the log lists the backups' \
	    eventually has_logged govfs-0 'backups in .*govfs-.*history'
	for block in 1 2 4; do follow $page 'Restore the cluster' $block; done
	is "$(pod govfs-0 gov cat config/newest)" yes 'a directory means its newest backup'
	join_the_others
	follow $page 'Restore the cluster' 5
	has_recovered backup
}

is_uploaded() { pod govfs-0 gov status --json | jq -e '.archive.rev >= .rev'; }
restore_archive() {
	local block
	eventually is_uploaded
	for block in 1 3 4; do follow $page 'Restore the cluster' $block; done
	join_the_others
	has_recovered archive
}

erased_secret() {
	put govfs-0 hunter2 && put govfs-0 kept && pod govfs-0 gov forget config/file &> /dev/null
	follow $page 'Erase a secret'
	is "$(pod govfs-0 sh -c 'grep -rla hunter2 /var/lib/govfs/state; echo $?')" 1 \
	    'the secret is not in the state directory'
}

removed_node() {
	pod govfs-0 gov member remove node1 > /dev/null
	ok 'a removal is final' eventually has_alarm node 'was removed'
	ok "'gov join' in the container makes it a member again" \
	    pod node gov join "$(pod govfs-0 gov invite --role observer)" > /dev/null
	ok 'with its mount' eventually is_writable kept
}

power_failure() {
	on_node touch /kube/ipv6
	node_control down
	node_up
	ok 'after a power failure, the hosts meet at new IPv6 addresses' ready govfs-{0,1,2} node
	ok 'the console listens on IPv6' \
	    eventually pod node curl -6 -m 20 -fsko /dev/null https://govfs-0.peers.govfs.svc:7441/
	ok 'the application has its data' eventually app_has kept
}

need_servers
[ "${1:-}" = isolated ] || exec unshare --mount "$0" isolated
need_release
need_node
node_up
for scenario in upgrade admission application new_voters image_features signals reimaged_node \
    one_voter_lost quorum_lost backups restore_backup restore_archive erased_secret \
    removed_node power_failure; do
	$scenario
done
followed_all $page Kubernetes
followed_all $page 'Recover and upgrade containers'
done_testing
