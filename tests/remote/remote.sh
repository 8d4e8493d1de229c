# shellcheck shell=bash disable=SC2154
# Shared by the tests of gov with a URL.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
PATH=$PATH:/usr/sbin:${GOV_DEBIANS:-/var/cache/govfs-debian}/services/usr/sbin
unset {http,https,all,no}_proxy {HTTP,HTTPS,ALL,NO}_PROXY

# make_certificate NAME ADDRESS: $tmp/NAME.pem and $tmp/NAME.key, self-signed
make_certificate() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
	    -addext "subjectAltName=IP:$2" -keyout "$tmp/$1.key" -out "$tmp/$1.pem" 2> /dev/null
}
is_listening() { grep -q ":$(printf %04X "$1") 00000000:0000 0A" /proc/net/tcp; }
