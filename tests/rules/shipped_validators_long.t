#!/usr/bin/env bash
# The shipped validators, with the real tools, under each kind of isolation.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/rules/validators.sh"
need openssl setpriv ssh-keygen unshare visudo
[ "$(id -u)" = 0 ] || skip_all "changing users requires root"
/usr/bin/python3 -c 'import jsonschema, yaml' || skip_all "python3-jsonschema is not installed"
make_tmp
chmod 755 "$tmp"
for tool in nginx haproxy sshd; do
	link_tool "$tmp/checks" $tool || skip_all "$tool is not installed"
done
# The installed layout, where an ordinary user can reach it.
install -D -t "$tmp/sbin" "$GOV_BUILD/govfs-check"
install -D -t "$tmp/share/govfs/validators" "$GOV_SRC"/src/check/validators/[a-z]*
mkdir "$tmp/files"
cd "$tmp/files" || exit

write() { mkdir -p "$(dirname "$1")" && printf '%b\n' "$2" > "$1"; }
check() { "${wrapper[@]}" "$tmp/sbin/govfs-check" --programs "$tmp/checks" "$@" 2>&1; }
accepts() { is "$(check "$1" "$2"; echo $?)" 0 "$setting: $1 accepts $2"; }
rejects() { # VALIDATOR FILE EXTRA-FILE CONTENT ERROR
	write "$3" "$4"
	like "$(check "$1" "$2"; echo $?)" "*$5*1" "$setting: $1 reports $5"
	rm "$3"
}

write web/nginx.conf "user www-data; pid /run/nginx.pid; error_log /var/log/nginx/error.log;
events {}\nhttp { access_log /var/log/nginx/access.log; include $PWD/web/sites/*; }"
write web/sites/a 'upstream app { server app1.invalid:8080; }
server { listen 80 default_server; listen 192.0.2.1:443 ssl; # a "comment
ssl_certificate /etc/ssl/site.pem; ssl_certificate_key "/etc/ssl/private/site.key";
location / { proxy_pass http://app; } location /b { proxy_pass https://b.invalid/; } }'
write lb/haproxy.cfg 'global\n chroot /var/lib/haproxy\n stats socket /run/haproxy/admin.sock
frontend f\n bind :443 ssl crt /etc/ssl/private/site.pem\n default_backend b'
write lb/conf.d/b.cfg 'backend b\n server one app1.invalid:80'
write ssh/sshd_config 'Include sshd_config.d/*.conf\nHostKey /etc/ssh/ssh_host_rsa_key\nPort 22'
write sudo/sudoers 'root ALL=(ALL) ALL\n@includedir /etc/sudoers.d\n@includedir parts'
write sudo/parts/ops '%ops ALL=(ALL) NOPASSWD: /bin/true'
write toml/a.toml '[a]\nb = 1'
# shellcheck disable=SC2016
write app/schema.json '{"required": ["port"], "type": "object",
"properties": {"port": {"$ref": "port.schema.json"}, "day": {"type": "string"}}}'
write app/port.schema.json '{"type": "integer"}'
write app/a.json '{"port": 1}'
write app/sub/a.yaml 'base: &b {port: 1}\n<<: *b\nday: 2026-01-01'
echo secret > "$tmp/secret"
cat > "$tmp/checks/confined" <<END
#!/bin/sh
[ "\$(id -u)" != 0 ] && touch "\$TMPDIR/own" && ! cat "$tmp/secret" &&
    ! mktemp -p /dev/shm
END
chmod 755 "$tmp/checks/confined"

# A daemon's own files, outside the directories that are always private.
daemon=$(mktemp -d -p /dev/shm)
write "$daemon/etc/govfs.conf" configuration
write "$daemon/state/key" key
write "$daemon/public" public
write "$daemon/etc/checks/peek" \
    "#!/bin/sh\ncd $daemon; cat etc/govfs.conf public state/key 2> /dev/null; exit 1"
chmod 755 "$daemon" "$daemon/etc/checks/peek"
chmod 600 "$daemon/etc/govfs.conf" "$daemon/state/key"
chown -R 4321 "$daemon"

run_all() {
	setting=$1 wrapper=("${@:3}")
	if [ "$(check --isolation)" != "$2" ]; then
		skip "$setting: this machine offers: $(check --isolation)"
		return
	fi
	accepts confined toml/a.toml
	like "$(check --programs "$daemon/etc/checks" --keep "$daemon/state/refused" \
	    peek toml/a.toml)" "*peek: public" "$setting: the daemon's files are hidden"
	accepts nginx web/nginx.conf
	rejects nginx web/nginx.conf web/sites/b '\nserver { listen 80 default_server; }' sites/b:2
	accepts haproxy lb/haproxy.cfg
	rejects haproxy lb/haproxy.cfg lb/conf.d/c.cfg 'backend c\n balanse x' conf.d/c.cfg:2
	accepts sshd ssh/sshd_config
	rejects sshd ssh/sshd_config ssh/sshd_config.d/a.conf '\nPermitRoot no' 'a.conf*line 2'
	accepts sudoers sudo/sudoers
	rejects sudoers sudo/sudoers sudo/parts/dev '\n%dev ALL=(ALL' parts/dev:2
	accepts toml toml/a.toml
	rejects toml toml/b.toml toml/b.toml 'a = 1\na = 2' 'line 2'
	accepts json-schema app/schema.json
	rejects json-schema app/schema.json app/b.yml 'x: 1\nport: high' 'b.yml:2:7: port'
}
user=(setpriv --reuid 4321 --regid 4321 --clear-groups)
run_all "ordinary user" "namespaces, as the calling user" "${user[@]}"
run_all "user namespace" "namespaces, as the calling user" "${user[@]}" unshare -Urm
run_all "container" "landlock, as nobody" setpriv --bounding-set -sys_admin
# A user without a mapping cannot create namespaces.
run_all "unprivileged container" "landlock, as the calling user" "${user[@]}" unshare -U
run_all root "namespaces, as nobody"
rm -r "$daemon"

rejects nginx web/nginx.conf web/sites/b 'include ../other/*;' 'b:1*outside the directory'
rejects nginx web/nginx.conf web/sites/b \
    'server { listen 444 ssl; ssl_certificate typo.pem; ssl_certificate_key typo.pem; }' typo.pem
rejects json-schema app/b.json app/b.json '{\n\t"port": "1"}' b.json:2
rejects json-schema app/b.yml app/b.yml '' 'top level'
rejects json-schema app/b.yml app/b.yml 'port: 1\nport: 2' 'duplicate key'
rejects json-schema app/a.json app/a.schema.json '{"required": ["host"]}' "'host' is a required"
rejects json-schema app/b.schema.json app/b.schema.json '{"type": "int"}' b.schema.json:1
rejects json-schema toml/b.json toml/b.json '{}' 'has no schema'
is "$(check --directory app json-schema app/sub/a.yaml)" "" "--directory widens the view"
cd /
done_testing
