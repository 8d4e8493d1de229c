# archive.sh: a store, and hosts that ship to it or come from it; sourced behind lib.sh.
#
# STORE says which: tests/s3.py by default; file; or minio, weed (SeaweedFS) or garage, which have
# to be in PATH; conda-forge has all three.  `make stores' tries those.
# shellcheck shell=bash disable=SC2034,SC2154

export AWS_ACCESS_KEY_ID=govfs-test AWS_SECRET_ACCESS_KEY=govfs-test-secret no_proxy=127.0.0.1
STORE=${STORE:-s3.py}
endpoint=""

put_empty() {
	curl -m 5 -sf -o /dev/null -X PUT --aws-sigv4 aws:amz:us-east-1:s3 \
	    -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
	    -H "x-amz-content-sha256: $(sha256sum < /dev/null | cut -d' ' -f1)" "$endpoint/$1"
}
takes_objects() { put_empty gov; put_empty gov/first; }

serve() { "$@" > "$tmp/store.log" 2>&1 {tap_out}>&- {tap_err}>&- & }

# garage_up PORT PORT: Garage prescribes the form of its keys
garage_up() {
	local node
	export GARAGE_CONFIG_FILE=$tmp/garage.toml
	AWS_ACCESS_KEY_ID=GK$(openssl rand -hex 12) AWS_SECRET_ACCESS_KEY=$(openssl rand -hex 32)
	cat > "$GARAGE_CONFIG_FILE" <<-END
		metadata_dir = "$tmp/garage/meta"
		data_dir = "$tmp/garage/data"
		db_engine = "sqlite"
		replication_factor = 1
		rpc_bind_addr = "127.0.0.1:$2"
		rpc_public_addr = "127.0.0.1:$2"
		rpc_secret = "$(openssl rand -hex 32)"
		[s3_api]
		api_bind_addr = "127.0.0.1:$1"
		s3_region = "us-east-1"
	END
	serve garage server
	wait_for 10 garage status &> /dev/null
	node=$(garage node id -q)
	{
		garage layout assign -z test -c 1G "${node%@*}" && garage layout apply --version 1 &&
		    garage key import --yes "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" &&
		    garage bucket create gov &&
		    garage bucket allow --read --write gov --key "$AWS_ACCESS_KEY_ID"
	} &> "$tmp/garage.out" || bail_out "cannot set up Garage: $(tail -n 3 "$tmp/garage.out")"
}

store_up() {
	local p
	make_tmp
	export GOV_ARCHIVE_KEY=$tmp/archive.key
	openssl rand -hex 32 > "$GOV_ARCHIVE_KEY"
	mkdir -p "$tmp/s3/buckets/gov"
	mapfile -t p < <(for _ in 1 2 3 4 5 6 7 8; do free_port; done)
	endpoint=http://127.0.0.1:${p[0]}
	case $STORE in
	s3.py)
		serve python3 "$GOV_SRC/tests/s3.py" "$tmp/s3"
		wait_for 5 test -s "$tmp/s3/port" || bail_out "there is no store"
		endpoint=http://127.0.0.1:$(cat "$tmp/s3/port")
		return ;;
	file) return ;;
	minio)
		MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY \
		    MINIO_UPDATE=off MINIO_BROWSER=off HOME=$tmp \
		    serve minio server --address "127.0.0.1:${p[0]}" "$tmp/minio" ;;
	weed)
		mkdir "$tmp/weed"
		printf '{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
		    "credentials": [{"accessKey": "%s", "secretKey": "%s"}]}]}\n' \
		    "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" > "$tmp/weed.json"
		serve weed server -dir "$tmp/weed" -ip 127.0.0.1 -ip.bind 127.0.0.1 \
		    -master.telemetry=false -master.volumeSizeLimitMB 256 -volume.max 100 \
		    -s3 -s3.config "$tmp/weed.json" -s3.port "${p[0]}" -s3.port.grpc "${p[1]}" \
		    -master.port "${p[2]}" -master.port.grpc "${p[3]}" -volume.port "${p[4]}" \
		    -volume.port.grpc "${p[5]}" -filer.port "${p[6]}" -filer.port.grpc "${p[7]}" \
		    -volume.preStopSeconds 0 -s3.port.iceberg 0 ;;
	garage) garage_up "${p[@]}" ;;
	esac
	wait_for 10 takes_objects || bail_out "$STORE has no bucket: $(tail -n 3 "$tmp/store.log")"
}

# store_uses_tls: from now on, url names a TLS relay with the certificate $tmp/ca and $tmp/key
store_uses_tls() {
	local port
	(umask 077 && openssl req -x509 -newkey ed25519 -nodes -keyout "$tmp/key" -out "$tmp/ca" \
	    -subj /CN=test -addext subjectAltName=IP:127.0.0.1 2> /dev/null)
	port=$(free_port)
	serve python3 -c '
import asyncio, ssl, sys
async def copy(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
    writer.close()
async def relay(reader, writer):
    replies, requests = await asyncio.open_connection("127.0.0.1", sys.argv[2])
    await asyncio.gather(copy(reader, requests), copy(replies, writer))
async def main():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*sys.argv[3:])
    await (await asyncio.start_server(relay, "127.0.0.1", sys.argv[1], ssl=tls)).serve_forever()
asyncio.run(main())' "$port" "${endpoint##*:}" "$tmp/ca" "$tmp/key"
	listens() { [ -n "$(ss -Hltn "sport = :$port")" ]; }
	wait_for 5 listens
	endpoint=https://127.0.0.1:$port
}

# url PREFIX; objects PREFIX: where they are as files, with s3.py and file
objects() { printf '%s\n' "$tmp/s3/buckets/gov/$1"; }
url() {
	if [ "$STORE" = file ]; then
		mkdir -p "$(objects "$1")"
		printf 'file://%s\n' "$(objects "$1")"
	else
		printf 's3://gov/%s?endpoint=%s\n' "$1" "$endpoint"
	fi
}
# store_has WORD...: the faults of s3.py, from now on
store_has() { echo "$*" > "$tmp/s3/fault.new" && mv "$tmp/s3/fault.new" "$tmp/s3/fault"; }

# ships PREFIX I...: these hosts do; KEEP says for how long
ships() {
	local i prefix=$1
	shift
	for i; do
		sed -i '/^\[archive\]/,$d' "$DIR/$i/govfs.conf"
		printf '[archive]\nurl = %s\nkeep = %s\n' "$(url "$prefix")" "${KEEP:-7d}" \
		    >> "$DIR/$i/govfs.conf"
		cluster restart "$i"
	done
}

status() { gov status --state "$(state "$1")" --json | jq -r "$2"; }
shipper() { status "$1" .archive.by | tr -d h; }
# archived I [REV]: the archive has all that this host has now
archived() {
	local i=$1 rev=${2:-$(status "$1" .rev)}
	wait_for 3 archive_has "$i" "$rev"
}
# What is asked again and again does without jq, whose start takes ten times that of gov.
archive_has() {
	[[ $(gov status --state "$(state "$1")") =~ archive:\ [^\ ]*\ has\ revision\ ([0-9]+) ]] &&
	    [ "${BASH_REMATCH[1]}" -ge "$2" ]
}
# Who ships may be another in a moment.
checkpoints() {
	local i
	for i; do
		gov checkpoint --state "$(state "$i")" > /dev/null || return
	done
}
alarms() { gov health --state "$(state "$1")" | grep '^[a-z-]*: '; }
alarmed() { alarms "$1" | grep -q "$2"; }
calm() { ! alarmed "$1" '^archive'; }

# new_host I [options of gov init]: another machine, among those that the cluster's script ends
new_host() {
	local i=$1
	shift
	mkdir -p "$DIR/$i/gov"
	gov init -c "$DIR/$i/govfs.conf" --state "$(state "$i")" --name "h$i" \
	    --listen "127.0.0.1:$(free_port)" "$@" > "$tmp/init.out" 2>&1 || return
	cluster start "$i"
}

# fetched URL [TO]: the tree of that moment, as files in $tmp/fetched
fetched() {
	rm -rf "$tmp/fetched"
	mkdir "$tmp/fetched"
	"$(dirname "$GOV")/govfs-archive" -c /dev/null fetch --tar ${2:+--to "$2"} "$1" \
	    > "$tmp/fetched.tar" 2> "$tmp/fetched.err" &&
	    tar -C "$tmp/fetched" -xf "$tmp/fetched.tar" 2> /dev/null
}
# restores URL I [REV]: that, or the newest, is as the host's own history has it
restores() {
	fetched "$1" "${3:-}" || { diag "$(cat "$tmp/fetched.err")"; return 1; }
	diff -r "$tmp/fetched/config" "$(host "$2")${3:+/.gov/rev/$3}/config" >&2
}

# archive_on I ARGUMENT...: run govfs-archive with the configuration of host I
archive_on() {
	"$(dirname "$GOV")/govfs-archive" -c "$DIR/$1/govfs.conf" --state "$(state "$1")" "${@:2}"
}
# reports I JQ: the status of host I satisfies that condition
reports() { [ "$(status "$1" "$2" 2> /dev/null)" = true ]; }
