# traefik.sh: versions of a configuration for Traefik, and what a client sees of them.
# shellcheck shell=bash

# make_version DIR ROUTE CERTIFICATE [COPY]: writes routes.yml, whose route sets the header X-Route,
# and a certificate with its key.  routes.yml names these in the directory COPY, or contains them.
make_version() {
	local crt=${4:-}/tls.crt key=${4:-}/tls.key
	mkdir -p "$1"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$3" \
	    -keyout "$1/tls.key" -out "$1/tls.crt" 2> /dev/null || return
	[ -n "${4:-}" ] ||
	    crt=$(awk '{ printf "%s\\n", $0 }' "$1/tls.crt") \
	    key=$(awk '{ printf "%s\\n", $0 }' "$1/tls.key")
	cat > "$1/routes.yml" <<-END
	http:
	  routers:
	    app: {rule: 'PathPrefix(\`/\`)', service: noop@internal, middlewares: [mark], tls: {}}
	  middlewares:
	    mark: {headers: {customResponseHeaders: {X-Route: $2}}}
	tls:
	  stores:
	    default: {defaultCertificate: {certFile: "$crt", keyFile: "$key"}}
	END
}

# served PORT: prints "CERTIFICATE ROUTE".
served() {
	curl -skv -m 30 "https://127.0.0.1:$1/" 2>&1 | tr -d '\r' |
	    sed -n 's/^\* *subject: CN *= *//p; s/^< x-route: //Ip' | paste -s -d ' '
}
