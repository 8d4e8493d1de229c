#!/usr/bin/env bash
# Transport, client certificate and identity are separate choices, for every protocol.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need curl etcdctl jq openssl python3 setpriv
export no_proxy='*' ETCDCTL_API=3 ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
patient_up 1
top=$(host 1) conf=$DIR/1/govfs.conf
declare -A address
protocols=(etcd nacos apollo)
declare -A directory=([etcd]=etcd/app [nacos]=nacos/config/public/G [apollo]=apollo/shop/default)

is_gone() { ! grep -qs . "/proc/$1/cmdline"; }
restart_with() { # SETTING...; PROTOCOL stands for each protocol
	local protocol file pid
	for file in "$DIR"/1/{etcd,nacos,apollo}.pid; do
		pid=$(cat "$file" 2> /dev/null) && kill -KILL "$pid" && wait_for 5 is_gone "$pid"
	done
	sed -i '/^[a-z]*_\(auth\|tls\) /d' "$conf"
	for protocol in "${protocols[@]}"; do
		printf '%s\n' '[doors]' "${@/PROTOCOL/$protocol}" >> "$conf"
		address[$protocol]=$(cluster "$protocol") || bail_out "$protocol does not start"
	done
}
# fetch PROTOCOL NAME: the file's value, or "refused" or "closed".  Uses $client and $scheme.
fetch() {
	local url=$scheme://${address[$1]} body key
	key=$(printf '/app/%s.txt' "$2" | base64)
	case $1 in
	etcd) body=$("${client[@]}" -d "{\"key\":\"$key\"}" "$url/v3/kv/range") ;;
	nacos) body=$("${client[@]}" "$url/nacos/v1/cs/configs?group=G&dataId=$2.txt") ;;
	apollo) body=$("${client[@]}" "$url/configfiles/raw/shop/default/$2.txt") ;;
	esac
	case $body in
	*"$(printf %s "$2" | base64)"* | "$2") echo "$2" ;;
	'') echo closed ;;
	*) echo refused ;;
	esac
}
fetch_all() { for each in "${protocols[@]}"; do fetch "$each" "$1"; done | xargs; }
all() { echo "$1 $1 $1"; }
as_app=(setpriv --reuid 4001 --regid 4001 --clear-groups)

for protocol in "${protocols[@]}"; do
	mkdir -p "$top/${directory[$protocol]}"
	for name in shared secret; do
		printf %s "$name" > "$top/${directory[$protocol]}/$name.txt"
	done
	chmod 600 "$top/${directory[$protocol]}/secret.txt"
done
scheme=http client=("${as_app[@]}" curl -s)
restart_with 'PROTOCOL_auth = none'
gateway_up
is "$(fetch_all secret)" "$(all secret)" "with none, file modes do not apply"
client "c.create('/closed', b'x', 0)"
sync_host "$top"
setfattr -n gov.acl -v 'ip:10.0.0.1:cdrwa' "$top/zk/closed"
client "c.sync(); attempt(c.get, '/closed')"
ok "ZooKeeper logs a refused read with user and znode" \
    grep -q 'refused: user anna, znode /closed' "$DIR/1/doors.log"

restart_with 'PROTOCOL_auth = local'
is "$(fetch_all shared) $(fetch_all secret)" "$(all shared) $(all refused)" \
    "E6: a local client reads only what its user may"
for protocol in "${protocols[@]}"; do
	ok "$protocol logs the user and the key" \
	    grep -q 'read from .* refused: user 4001, key .*secret.txt' "$DIR/1/$protocol.log"
done
etcd_app=$top/etcd/app
printf old-secret > "$etcd_app/copied" && chmod 600 "$etcd_app/copied"
private_rev=$(gov sync "$top")
python3 "$GOV_SRC/tests/safety/widen.py" "$etcd_app/copied" write=new chmod=644
get_copied() { "${as_app[@]}" etcdctl --endpoints "${address[etcd]}" get /app/copied "$@" 2>&1; }
for source in "its memory" "the journal"; do
	like "$(get_copied) $(get_copied --rev "$private_rev")" '*new *permission denied*' \
	    "S1: a mode that came with a new value does not open the old one in $source"
	[ "$source" = "the journal" ] || restart_with 'PROTOCOL_auth = local'
done
configs=http://${address[nacos]}/nacos/v1/cs/configs
publish() { "${client[@]}" -d "group=G&dataId=$1&content=x" "$configs"; }
app_etcdctl() { "${as_app[@]}" etcdctl --endpoints "${address[etcd]}" "$@" 2>&1; }
like "$(app_etcdctl put /app/secret.txt x) $(publish secret.txt)" \
    '*permission denied*permission_denied*' "it cannot overwrite a private file"
ok "the refused write is logged" \
    grep -q 'write from .*user 4001, key /app/secret.txt' "$DIR/1/etcd.log"
chown 4001 "$top/etcd/app" "$top/nacos/config/public/G"
is "$(app_etcdctl put /app/own x) $(publish own)" 'OK true' "it writes where its user may"
unlisted=$top/nacos/config/public/U
mkdir "$unlisted" && echo x > "$unlisted/name"
finds() { # QUERY COUNT
	[ "$("${client[@]}" "$configs?search=blur&$1" | jq .totalCount)" = "$2" ]
}
ok "a search lists a group" wait_for 5 finds group=U 1
chmod 711 "$unlisted"
ok "but not one that the user may not list" wait_for 5 finds 'group=U&dataId=n*' 0
ok "where an exact name still matches" finds 'group=U*&dataId=name' 1
chmod 711 "${unlisted%/U}"
ok "the same holds for a namespace" wait_for 5 finds 'group=U*&dataId=name' 0
ok "and its exact group" finds 'group=U&dataId=name' 1
chmod 755 "${unlisted%/U}"
# What the gateway itself would tell govfsd about root.
root_assertion='%00%02%04%00root%00%00%00%00%00%00%00%00'
like "$("${client[@]}" "$configs?group=G&dataId=secret.txt&accessToken=$root_assertion")" \
    'unauthenticated*' "a token cannot state an identity"
client=(curl -s)
is "$(fetch_all secret) $(publish by-root)" "$(all secret) true" "root reads and writes everything"

certify() { # NAME OPTION...
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
	    -keyout "$tmp/$1.key" -out "$tmp/$1.crt" "${@:2}" 2> /dev/null
}
certify ca
for name in server app stranger; do
	certify $name -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key" -addext subjectAltName=IP:127.0.0.1
done
present() { # NAME, or '' for no certificate
	client=(curl -s --cacert "$tmp/ca.crt" ${1:+--cert "$tmp/$1.crt" --key "$tmp/$1.key"})
}
printf '%s\n' "tls_certificate = $tmp/server.crt" "tls_key = $tmp/server.key" \
    "tls_ca = $tmp/ca.crt" >> "$conf"
gov account --state "$(state 1)" add app --uid 4001 <<< app-password > /dev/null

restart_with 'PROTOCOL_auth = common_name'
scheme=https
present app
is "$(fetch_all shared) $(fetch_all secret)" "$(all shared) $(all refused)" \
    "E6: a certificate's common name selects the account"
present stranger
is "$(fetch_all shared)" "$(all refused)" "a name without an account gets nothing"
ok "and is logged" grep -q 'no account has the common name.*CN=stranger' "$DIR/1/etcd.log"
is "$(etcdctl --endpoints "https://${address[etcd]}" --cacert "$tmp/ca.crt" \
    --user app:app-password --cert "$tmp/stranger.crt" --key "$tmp/stranger.key" \
    get --print-value-only /app/shared.txt)" shared "a login takes precedence, as in etcd"
present app
gov account --state "$(state 1)" suspend app
is_served() { [ "$(fetch_all shared)" = "$(all "$1")" ]; }
ok "every gateway refuses a suspended account" wait_for 10 is_served refused
gov account --state "$(state 1)" resume app
ok "until it is resumed" wait_for 10 is_served shared
present ''
is "$(fetch_all shared)" "$(all closed)" "a certificate is required"

restart_with 'PROTOCOL_auth = none' 'PROTOCOL_tls = required'
is "$(fetch_all shared) $(scheme=http fetch_all shared)" "$(all shared) $(all closed)" \
    "TLS can be required alone"
restart_with 'PROTOCOL_auth = password' 'PROTOCOL_tls = certificate'
is "$(fetch_all shared)" "$(all closed)" "E6: a password can be combined with a certificate"
present app
is "$(fetch_all shared)" "$(all refused)" "E6: and then neither is enough"
restart_with 'PROTOCOL_auth = password'
ok "a password that replaces the certificate causes a warning" \
    grep -q "set 'etcd_tls = certificate'" "$DIR/1/etcd.log"

pid=$(cat "$DIR/1/doors.pid")
kill -KILL "$pid"
wait_for 5 is_gone "$pid"
echo 'zookeeper_tls = required' >> "$conf"
gateway_up
curl -s "telnet://$gateway" <<< ruok > /dev/null
ok "ZooKeeper can require TLS too" grep -q 'this gateway requires TLS' "$DIR/1/doors.log"
is "$(openssl s_client -quiet -connect "$gateway" <<< ruok 2> /dev/null)" imok "and serves it"
done_testing
