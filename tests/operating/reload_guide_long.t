#!/usr/bin/env bash
# Follows "Reloaders" in docs/services.md on three hosts, with real nginx, HAProxy, dnsmasq and
# Prometheus.
# Host N has the address 127.0.0.N, and $DIR/N/etc as its /etc.  systemd_long.t runs the real unit.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
# shellcheck source=tests/guide.sh
. "$GOV_SRC/tests/guide.sh"
unpacked=${GOV_DEBIANS:-/var/cache/govfs-debian}/services
PATH=$PATH:/usr/sbin:$unpacked/usr/sbin:$unpacked/usr/bin
LD_LIBRARY_PATH=$(printf '%s:' "$unpacked"/usr/lib/*-linux-*)$unpacked/usr/lib
export LD_LIBRARY_PATH
need_mounts
need curl dnsmasq haproxy jq nginx prometheus python3 setpriv
reloaders_up 3
http=$(free_port) dns=$(free_port) backend=$(free_port) prometheus=127.0.0.1:$(free_port)

in_host() { PATH=$DIR/$1/bin:$PATH GOV_STATE=$(state "$1") exec "${@:2}"; }
start_unit() { # HOST NAME
	local etc=$DIR/$1/etc unit=$GOV_SRC/examples/systemd/govfs-reload@.service.in
	case $2 in
	dnsmasq) in_host "$1" dnsmasq -k -C "$etc/dnsmasq.d/web.conf" --port "$dns" --no-resolv \
	    --listen-address "127.0.0.$1" --bind-interfaces --no-hosts --log-facility=- \
	    --pid-file="$DIR/$1/dnsmasq.pid" ;;
	daemon-reload) ;;
	haproxy) wait_for 9 test -e "$DIR/$1/lb/copy/haproxy.cfg" && in_host "$1" haproxy -W -db \
	    -f "$DIR/$1/lb/copy/haproxy.cfg" -p "$DIR/$1/haproxy.pid" -S "$DIR/$1/master" ;;
	prometheus) in_host "$1" prometheus --config.file "$etc/prometheus/prometheus.yml" \
	    --storage.tsdb.path "$tmp/series" --web.listen-address "$prometheus" ;;
	*) in_host "$1" sh -c ". $etc/govfs/reload/${2#*@}.conf; $(sed -n '/^ExecStart/,/[^\\]$/p' \
	    "$unit" | sed "s|ExecStart=@bindir@/|exec |; s/%i/${2#*@}/; s/\${[A-Z_]*}/\"&\"/g")" ;;
	esac
}
run_on() {
	local script=${2//\/lb\/gov\//\/lb\/copy/} unit
	script=${script//\/gov\//$DIR/$1/gov/}
	script=${script//\/var\/lib\//$DIR/$1/}
	script=${script//listen 8000/listen unix:socket}
	: > "$tmp/units"
	(in_host "$1" bash -ec "${script//\/etc\//$DIR/$1/etc/}") || return
	while read -r unit; do spawn start_unit "$1" "$unit" < /dev/null; done < "$tmp/units"
}
for i in 1 2 3; do
	mkdir -p "$DIR/$i"/{bin,etc/{nginx/conf.d,haproxy,dnsmasq.d,prometheus}}
	echo scrape_configs: > "$DIR/$i/etc/prometheus/prometheus.yml"
	cat > "$DIR/$i/nginx.conf" <<-END
	pid nginx.pid;
	events {}
	http {
		access_log off;
		$(printf '%s_temp_path temp; ' client_body fastcgi proxy scgi uwsgi)
		include etc/nginx/conf.d/*.conf;
		server { listen 127.0.1.$i:$backend; return 200 "127.0.1.$i\n"; }
	}
	END
	install /dev/stdin "$DIR/$i/bin/nginx" <<-END
	#!/bin/sh
	cd $DIR/$i && exec $(command -v nginx) -e stderr -p $DIR/$i -c nginx.conf "\$@"
	END
	install /dev/stdin "$DIR/$i/bin/systemctl" <<-END
	#!/bin/bash
	case \$* in
	'reload dnsmasq') kill -HUP "\$(cat $DIR/$i/dnsmasq.pid)" ;;
	'enable govfs-reload@'*) ;;
	*' govfs-render@'*) ;; # reload_output.t and deploy/boot_long.t run this unit
	is-system-running) echo running ;;
	*) echo "\${@: -1}" >> $tmp/units ;;
	esac
	END
	install /dev/stdin "$DIR/$i/bin/govfs-reload-service" <<-END
	#!/bin/sh
	[ "\$1" = nginx ] ||
	    set -- "\$1" --socket $DIR/$i/master "\$2" "\$3" "\$4"
	service=\$1; shift
	exec $(command -v govfs-reload-service) \$service --pid-file $DIR/$i/\$service.pid "\$@"
	END
	spawn in_host $i nginx -g 'daemon off;'
	wait_for 5 test -s "$DIR/$i/nginx.pid"
done

get() { curl -q --noproxy '*' -sf --max-time 60 "$@"; }
site() { get --unix-socket "$DIR/$1/socket" http://localhost/; }
serve() { [ "$(site 1) $(site 2) $(site 3)" = "$1 $1 $1" ]; }
install -d -o 5002 "$(host 1)/status/web"
for i in 1 2; do
	sync_host "$(host $i)"
	ok "host $i follows the earlier recipe" \
	    guide_run $i "$(< "$GOV_SRC/tests/operating/nginx_include_recipe.sh")"
done
sync_host "$(host 3)"
follow services.md 'Reload nginx' 1 3
await_states web 'h1:loaded h2:loaded h3:loaded'
follow services.md 'Reload nginx' 2 1
ok 'every nginx serves the change' wait_for 5 serve hello

printf '%s\n' 'frontend web' 'mode http' 'timeout client 5s' "bind unix@$tmp/lb" \
    'http-request return status 200 content-type text/plain string one' \
    > "$DIR/1/etc/haproxy/haproxy.cfg"
follow services.md 'Reload HAProxy' 1 1
await_states lb h1:loaded
sed -i s/one/two/ "$(on 1 lb/haproxy.cfg)"
loaded lb
is "$(get --unix-socket "$tmp/lb" http://localhost/)" two 'HAProxy serves a change'

feed='Feed nginx, DNS and Prometheus'
for i in 1 2 3; do follow services.md "$feed" 1 $i; done
follow services.md "$feed" 2 1
install -m 600 /dev/null "$(host 1)/status/web/.private"
gov sync --all "$(host 1)" > /dev/null
follow services.md "$feed" 3 2
follow services.md "$feed" 4 3
followed_all services.md Reloaders
await_states ../status/web 'h1:loaded h2:loaded h2:loaded h3:loaded h3:loaded'
is "$(stat -c %a "$DIR"/{2/etc/hosts.web,3/etc/prometheus/web.json} | xargs)" '644 644' \
    'dnsmasq and Prometheus can read their files as other users, although a source is private'
rm -f "$(host 1)/status/web/.private"
for i in 1 2 3; do
	echo "server { listen 127.0.0.$i:$http; location / { proxy_pass http://web; } }" \
	    > "$DIR/$i/etc/nginx/conf.d/proxy.conf"
done

in_nginx() { get "http://127.0.0.$1:$http/[1-6]"; }
in_prometheus() {
	get "http://$prometheus/api/v1/targets" |
	    jq -r '.data.activeTargets[].labels.instance | split(":")[0]'
}
in_dns() {
	python3 - "$dns" <<-'PY'
	import socket, sys
	s = socket.socket(type=socket.SOCK_DGRAM)
	s.settimeout(5)
	s.sendto(b'id\1\0\0\1\0\0\0\0\0\0\3web\10internal\0\0\1\0\1',
	         ('127.0.0.2', int(sys.argv[1])))
	answer = s.recv(512)
	for i in range(answer[7]):
	    print(socket.inet_ntoa(answer[42 + 16 * i:][:4]))
	PY
}
lists() { [ "$("${@:2}" | sort -u | xargs)" = "$1" ]; }
everywhere() { # DESCRIPTION ADDRESSES
	local consumer
	for consumer in 'nginx '{1,2,3} dns prometheus; do
		# shellcheck disable=SC2086
		ok "$1: $consumer" wait_for 20 lists "$2" in_$consumer
	done
}
register() {
	spawn become 5002 5002 gov probe --interval 1s --tcp "127.0.1.$1:$backend" \
	    "$(host "$1")/status/web/$1"
}
gov ttl "$(host 1)/status/web" 30s
gov sync --all "$(host 1)" > /dev/null
register 1
register 2
register 3
third=$!
everywhere 'instances that start appear' '127.0.1.1 127.0.1.2 127.0.1.3'

loaded ../status/web
reloads() { grep -c 'loaded revision' "$tmp/jobs.log"; }
heartbeat() { stat -c %Y "$(host 1)/status/web/1"; }
has_beaten_until() { [ "$(heartbeat)" -ge "$1" ]; }
before=$(reloads)
wait_for 60 has_beaten_until $(($(heartbeat) + 60))
is "$(reloads)" "$before" 'T6: a minute of heartbeats causes no reload'

stop $third
as_user 5002 5002 gov services web --disable 2 --mount "$(host 1)"
everywhere 'a disabled and an expired instance leave' 127.0.1.1
as_user 5002 5002 gov services web --disable 1 --mount "$(host 1)"
everywhere 'so does the last one' ''
ok 'which is no failure' loaded ../status/web

chown -R 5001 "$(on 1 web)"
label 2 canary
roll() {
	echo "server { $1 unix:socket; return 200 new; }" > "$tmp/site.conf"
	quiet as_user 5001 5000 gov rollout "$(on 1 web/site.conf)" "$tmp/site.conf" --wait 1s \
	    --rings canary,all --health-check "curl -sf --noproxy '*' 127.0.1.2:$backend"
}
exits 1 'R10: a mistyped directive fails the rollout' roll lisen
said '*at ring canary*nginx*on h2*unknown directive "lisen"*' "with nginx's message"
omits "lisen.* $DIR/[13]/" 0 'it has reached no other nginx' cat "$tmp/jobs.log"
ok 'all hosts load the old file' loaded web
ok 'the corrected file is rolled out' roll listen
ok 'and served' wait_for 5 serve new
reloaders_done
