#!/usr/bin/env bash
# The mount does not show what a gateway asks a password or certificate for.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl openssl python3 setpriv
patient_up 1
top=$(host 1) conf=$DIR/1/govfs.conf
export GOV_STATE=$DIR/1/state no_proxy='*'
quiet() { "$@" > /dev/null; }
as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca \
    -keyout "$tmp/key" -out "$tmp/crt" 2> /dev/null
port=$(free_port)

# mode_with SETTING...: the mode that the Apollo gateway gives its directory, which is then removed
mode_with() {
	local pid
	printf '%s\n' '[doors]' "apollo = $port" "tls_certificate = $tmp/crt" "tls_key = $tmp/key" \
	    "tls_ca = $tmp/crt" "$@" > "$tmp/conf"
	"$GOV_BUILD/govfs-doors" -c "$tmp/conf" --state "$GOV_STATE" &> "$tmp/log" &
	pid=$!
	wait_for 30 test -d "$top/apollo" && stat -c %a "$top/apollo"
	kill $pid && wait $pid
	rmdir "$top/apollo"
}
for auth in password certificate common_name; do
	is "$(mode_with "apollo_auth = $auth")" 700 "S1: with $auth, the directory is private"
done
is "$(mode_with 'apollo_auth = none' 'apollo_tls = certificate')" 700 \
    'S1: also if only the transport needs a certificate'
for auth in none local; do
	is "$(mode_with "apollo_auth = $auth")" 755 "with $auth, it is public"
done
mkdir -m 751 "$top/apollo"
echo anna:pw > "$tmp/passwords"
printf '%s\n' '[doors]' {zookeeper,nacos,apollo}'_auth = password' \
    "sasl_passwords = $tmp/passwords" >> "$conf"
quiet cluster apollo
is "$(stat -c %a "$top/apollo")" 751 'an existing directory keeps its mode'
python3 -c "import zk; zk.Client('$(cluster zookeeper)')" 2> /dev/null
wait_for 30 test -d "$top/zk"
is "$(stat -c %a "$top/zk")" 700 "S1: ZooKeeper's directory is private too"

# The recipes of govfs-nacos(7), for an account and for Dubbo.
url=http://$(cluster nacos)/nacos/v1
quiet gov account add shop --uid 4001 <<< correct-horse
nacos() { curl -sf "$url/$1" -d 'username=shop&password=correct-horse' "${@:2}"; }
mkdir -p "$top/nacos/config/public/DEFAULT_GROUP"
echo secret > "$top/nacos/config/public/DEFAULT_GROUP/db"
nok 'an account needs a grant' nacos cs/configs -G -d dataId=db
grep -E '^(mkdir -p|gov access grant 4001 [a-z]+) /gov/nacos(/naming|/config/dubbo)?$' \
    "$GOV_SRC/man/govfs-nacos.7.in" | sed "s|/gov/|$top/|" > "$tmp/recipe"
is "$(grep -c grant "$tmp/recipe")" 3 'the manual has three grants'
ok 'which succeed' quiet bash -e "$tmp/recipe"
reads() { [ "$(nacos cs/configs -G -d "dataId=$1")" = secret ]; }
ok 'the account then reads' wait_for 10 reads db
echo secret > "$top/nacos/config/public/DEFAULT_GROUP/later"
ok 'also later files' wait_for 10 reads later
is "$(nacos ns/instance -d 'serviceName=shop&ip=10.0.0.7&port=80')" ok 'registers'
is "$(nacos cs/configs -d 'tenant=dubbo&group=mapping&dataId=g&content=x')" true \
    "and publishes Dubbo's metadata"
nok 'S1: another user reads nothing' quiet as 4002 cat "$top/nacos/config/public/DEFAULT_GROUP/db"
done_testing
