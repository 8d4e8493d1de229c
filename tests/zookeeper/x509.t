#!/usr/bin/env bash
# The x509 identities of random certificates, compared with Java's X500Principal.
# SUBJECTS and SEED select other certificates.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need java openssl python3
patient_up 1
certify() { # NAME OPTION...
	openssl req -x509 -newkey ed25519 -nodes -subj "/CN=$1" -keyout "$tmp/$1.key" \
	    -out "$tmp/$1.crt" "${@:2}" 2> /dev/null
}
certify ca
certify server -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key"
printf '%s\n' '[doors]' "tls_certificate = $tmp/server.crt" "tls_key = $tmp/server.key" \
    "tls_ca = $tmp/ca.crt" >> "$DIR/1/govfs.conf"
gateway=$(cluster zookeeper) || bail_out 'the gateway does not start'
run_actors zookeeper/x509.py "$gateway" "${SUBJECTS:-300}" "${SEED:-1}"
done_testing
