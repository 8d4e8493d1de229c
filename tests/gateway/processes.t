#!/usr/bin/env bash
# How govfs-doors starts its gateways, and certificate reload after privileges are dropped.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl openssl pgrep python3 setpriv
patient_up 1
zk=$(free_port) etcd=$(free_port) web=$(free_port)
doors=("$GOV_BUILD/govfs-doors" -c "$tmp/conf" --state "$(state 1)")

configure() { printf '%s\n' '[doors]' "$@" > "$tmp/conf"; }
both=("zookeeper = $zk" "etcd = $etcd" {zookeeper,etcd}'_auth = none')
both_serve() {
	curl -sf --noproxy '*' "http://127.0.0.1:$etcd/health" > /dev/null &&
	    python3 -c "import zk; zk.Client('127.0.0.1:$zk').close()" 2> /dev/null
}
are_gone() { for pid; do ! grep -qs . "/proc/$pid/cmdline" || return 1; done; }
new_certificate() {
	(umask 077 && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
	    -keyout - -subj "/CN=$1" > "$tmp/$1.pem" 2> /dev/null)
	ln -sf "$1.pem" "$tmp/current.pem"
}
fingerprint() { openssl x509 -noout -fingerprint -sha256 2> /dev/null | cut -d= -f2; }
has_current_certificate() {
	[ "$(openssl s_client -connect "127.0.0.1:$1" < /dev/null 2> /dev/null | fingerprint)" = \
	    "$(fingerprint < "$tmp/current.pem")" ]
}

new_certificate first
for protocol in zookeeper etcd nacos apollo; do
	for tls in '' "tls_ca = $tmp/current.pem"; do
		configure "$protocol = $etcd" ${tls:+"$tls" "tls_certificate = $tmp/current.pem"}
		like "$(timeout 60 "${doors[@]}" 2>&1; echo "exit $?")" \
		    "*needs ${protocol}_auth*local, password, certificate*none*exit 2" \
		    "$protocol does not start without its _auth key${tls:+, even with tls_ca}"
	done
done
# An empty network namespace keeps the open port unreachable.
configure "etcd = 0.0.0.0:$etcd" 'etcd_auth = none'
unshare -n "${doors[@]}" 2> "$tmp/log" &
ok 'none also allows a public address' wait_for 60 grep -qs listening "$tmp/log"
kill $!
configure "etcd = $etcd" 'etcd_auth = certificate'
like "$(timeout 60 "${doors[@]}" 2>&1)" '*needs tls_ca*' 'certificates need an authority'
like "$("${doors[@]}" --only zookeeper 2>&1)" '*no gateway named*' '--only needs its key'

configure "${both[@]}" "tls_certificate = $tmp/current.pem"
setpriv --pdeathsig KILL "${doors[@]}" 2> "$tmp/log" &
supervisor=$!
ok 'one command serves both protocols' wait_for 60 both_serve
mapfile -t children < <(pgrep -P "$supervisor" -u nobody)
is "${#children[@]}" 2 'each in an unprivileged process'
kill -KILL "${children[0]}"
wait_for 60 grep -q 'killed by signal 9' "$tmp/log"
ok 'a gateway that dies is restarted' wait_for 60 both_serve
nok 'the other one keeps running' are_gone "${children[1]}"

printf '[host]\nweb = %s\nweb_certificate = %s\n' "$web" "$tmp/current.pem" >> "$DIR/1/govfs.conf"
cluster restart 1
wait_for 60 has_current_certificate "$web"
new_certificate second
for server in zk etcd web; do
	ok "$server loads a new certificate" wait_for 60 has_current_certificate "${!server}"
done
like "$(gov web --json --state "$(state 1)")" "*$(fingerprint < "$tmp/current.pem")*" \
    'gov web prints the new fingerprint'

mapfile -t children < <(pgrep -P "$supervisor,$(pgrep -d, -P "$supervisor")")
is "${#children[@]}" 4 'each gateway has one helper'
disown "$supervisor"
kill -KILL "$supervisor"
ok 'no process outlives the supervisor' wait_for 60 are_gone "${children[@]}"

chown daemon "$(state 1)/doors"
configure "${both[@]}" 'user = no-such-user'
setpriv --reuid daemon --regid daemon --clear-groups --pdeathsig KILL "${doors[@]}" 2> "$tmp/log" &
supervisor=$!
ok "the owner of the socket's directory can run the gateways" wait_for 60 both_serve
kill "$supervisor"
ok 'SIGTERM stops them cleanly' wait "$supervisor"
done_testing
