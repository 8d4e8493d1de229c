#!/usr/bin/env bash
# Follows the archive's procedures in docs/recovery.md against MinIO with Object Lock.  Each host
# has only its role's policy from examples/deploy/s3.  Host 1 is the cluster, and 2 a mirror.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/servers/helpers.sh"
need_servers
[ "${1:-}" = isolated ] || exec unshare --net "$0" isolated
ip link set lo up
. "$GOV_SRC/tests/archive.sh"
unset "${!AWS_@}" GOV_ARCHIVE_KEY
export AWS_ENDPOINT_URL=http://127.0.0.1:1 # A URL that has lost its endpoint must not mean Amazon.
page=recovery.md store='?endpoint=http://127.0.0.1:9000'
patient_up 1
exec > "$tmp/output"
mc() { env -i HOME="$tmp" "${minio_env[@]}" "$servers/bin/mc" "$@"; }
serve env -i HOME="$tmp" "${minio_env[@]}" "$servers/bin/minio" server \
    --address 127.0.0.1:9000 "$tmp/minio"
prepare_bucket cluster mirror restore || bail_out "no MinIO: $(tail "$tmp/store.log")"

# The guide's commands, for a host of examples/cluster.  All hosts share the key files.
run_on() (
	local n=$1 script=${2//\/etc\/govfs/$tmp}
	script=${script// \/gov\// $(host "$n")/}
	script=${script//\/var\/lib\/govfs/$(state "$n")}
	script=$(sed -E "/^gov init/s,s3:\S+,&$store,
	    s/^gov init --listen \S+/new_host $n/; s/^govfs-archive/archive_on $n/
	    s/^systemctl (reload|restart) govfs$/cluster restart $n/; /^systemctl enable/d" \
	    <<< "$script" | sed 's/$/ || exit/')
	trap - EXIT
	eval "$script"
)
new_host() {
	gov init -c "$DIR/$1/govfs.conf" --state "$(state "$1")" "${@:2}" && cluster start "$1"
}

# configure HOST POLICY PREFIX [KEY-FILE]
configure() {
	local conf=$DIR/$1/govfs.conf
	mkdir -p "$DIR/$1/gov"
	[ -e "$conf" ] ||
	    printf '[host]\nname = h%s\nlisten = 127.0.0.1:%s\n' "$1" "$(free_port)" > "$conf"
	credentials_of "$2" > "$DIR/$1/credentials"
	sed -i '/^\[archive\]/,$d' "$conf"
	printf '%s\n' '[archive]' ${3:+"url = s3://backups/$3$store"} \
	    "key = $tmp/${4:-archive.key}" "credentials = $DIR/$1/credentials" >> "$conf"
}
put() { echo "$2" | gov put "$(host "$1")/config/app" && archived "$1"; }
has() { [ "$(cat "$(host "$1")/config/app")" = "$2" ]; }
is_healthy() { gov health --state "$(state "$1")"; }
most_versions() {
	mc ls -r --versions --json store/backups | jq -s 'group_by(.key) | map(length) | max'
}

follow $page 'Set up the archive' 1 1
configure 1 cluster prod
follow $page 'Set up the archive' 2 1
put 1 first
ok 'the archive is healthy' wait_for 6 is_healthy 1
configure 2 mirror site2
follow $page 'Create a mirror' 1 2
placeholders[2026-12-01T10:00Z]=$(rev 1)
for i in {1..12}; do put 1 "$i"; done
ok 'Object Lock: no object gains a version with each upload' test "$(most_versions)" -le 4
ok 'A5: the mirror follows' wait_for 6 has 2 12
follow $page 'Restore one path' 1 1
ok 'A2: the path is restored' has 1 first
archived 1
configure 3 restore ''
follow $page 'Restore the cluster from the archive' 1 3
ok 'A8: the restored cluster has the newest state' wait_for 6 has 3 first
cluster kill 3

# status_of USER METHOD OBJECT
status_of() {
	curl -so /dev/null -w '%{http_code}' -X "$2" --aws-sigv4 aws:amz:us-east-1:s3 \
	    -u "$1:$1-secret" -H "x-amz-content-sha256: $(sha256sum < /dev/null | cut -c -64)" \
	    "http://127.0.0.1:9000/backups/$3"
}
for role in cluster mirror restore; do
	is "$(status_of $role GET prod/owner)" 200 "the policy '$role' allows reading the archive"
done
version=$(mc stat --json store/backups/prod/owner | jq -r .versionID)
for request in {'cluster '{GET,PUT,DELETE},'mirror '{GET,PUT},'restore GET'}' production/x' \
    {mirror,restore}' '{PUT,DELETE}' prod/head' 'mirror DELETE prod/fence' \
    'restore PUT prod/fence' 'cluster PUT site2/head'; do
	# shellcheck disable=SC2086
	is "$(status_of $request)" 403 "denied: $request"
done
is "$(status_of cluster DELETE "prod/owner?versionId=$version")" 400 'Object Lock keeps a version'

openssl rand -hex 32 > "$tmp/archive-2.key"
configure 1 cluster prod-2 archive-2.key
cluster restart 1
put 1 rotated
configure 2 mirror site2 archive-2.key
follow $page 'Rotate the key' 1 2
wait_for 6 reports 1 .archive.agreed
follow $page 'Rotate the key' 2 1
purge=$(guide_blocks $page | grep -o 'govfs-archive purge.*')
like "$(run_on 1 "$purge" 2>&1)" '*the bucket is versioned*' 'purge names the locked versions'
omits ' (log|tree|head)' 0 'and deletes the rest' mc ls -r store/backups/prod/
ok 'the mirror follows the new archive' wait_for 6 has 2 rotated

promote() { gov promote --yes --state "$(state 2)" 2>&1; }
credentials_of restore > "$DIR/2/credentials"
like "$(promote)" '*fence*s3:PutObject*' 'an error names the missing action'
credentials_of mirror > "$DIR/2/credentials"
ok "the mirror's policy allows promotion" promote
ok 'A6: the old cluster is fenced' wait_for 6 reports 1 '.role == "fenced"'
cluster start 2
ok 'and archiving under the new prefix' wait_for 6 put 2 promoted
ok 'which verifies' archive_on 2 verify
ok 'the promoted cluster is healthy' wait_for 6 is_healthy 2

cluster kill 2
configure 1 cluster prod-3 archive-2.key
follow $page 'Undo an accidental promotion' 1 1
ok 'the old cluster archives again' wait_for 6 put 1 undone
done_testing
