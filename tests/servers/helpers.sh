# helpers.sh: real servers from conda-forge, and MinIO accounts with the shipped policies.
# Source it after lib.sh.  Start the servers only in a network namespace without outside links.
# shellcheck shell=bash disable=SC2154
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"

servers=$debians/servers minimal=$debians/minimal-$suite
deploy=$GOV_SRC/examples/deploy
# shellcheck disable=SC2034
minio_env=(MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=admin-secret MINIO_UPDATE=off
    MINIO_BROWSER=off MC_HOST_store=http://admin:admin-secret@127.0.0.1:9000)

bootstrap_minimal() {
	rm -rf --one-file-system "$minimal" &&
	    unshare --mount debootstrap --variant=minbase "$suite" "$minimal" \
	    "$("$GOV_SRC/tests/debian-mirror")"
}

# derive_root FROM TO DEPENDENCIES [SCRIPT]
derive_root() {
	rm -rf --one-file-system "$2" && cp -a "$1" "$2" && rm "$2/complete" &&
	    install_packages "${@:2}"
}

install_servers() {
	rm -rf "$servers" &&
	    micromamba create -q -y -p "$servers" --override-channels -c conda-forge "$@"
}

need_servers() {
	local packages=(minio-server minio-client etcd kubernetes-{server,node,client}'=1.34')
	need_mounts
	need micromamba jq
	cached "$servers" "${packages[*]}" install_servers "${packages[@]}"
}

# Creates the bucket "backups" with Object Lock, and a user for each policy.  The test defines mc.
prepare_bucket() {
	local role
	wait_for 12 mc mb --with-lock store/backups &&
	    mc retention set --default compliance 7d store/backups || return
	for role; do
		mc admin policy create store "$role" /dev/stdin < <(cat "$deploy/s3/$role.json") &&
		    mc admin user add store "$role" "$role-secret" &&
		    mc admin policy attach store "$role" --user "$role" || return
	done
} > /dev/null

credentials_of() { printf 'aws_access_key_id = %s\naws_secret_access_key = %s-secret\n' "$1" "$1"; }
