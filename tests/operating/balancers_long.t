#!/usr/bin/env bash
# Light traffic through the guides' HAProxy template and nginx upstream, while labels change, a host
# reboots by docs/operate.md, and the cluster is rebuilt by docs/recovery.md.
# Host 1 has the balancers.  Each host has one backend, with a probe.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/templates/templates.sh"
. "$GOV_SRC/tests/guide.sh"
unpacked=${GOV_DEBIANS:-/var/cache/govfs-debian}/services
PATH=$PATH:/usr/sbin:$unpacked/usr/sbin
LD_LIBRARY_PATH=$(printf '%s:' "$unpacked"/usr/lib/*-linux-*)$unpacked/usr/lib
export LD_LIBRARY_PATH
need curl haproxy nginx
templates_up 3
export GOV_STATE=$DIR/1/state
gov ttl "$top/status/web" 20s
declare -A ports=([haproxy]=$(free_port) [nginx]=$(free_port)) numbers=([a]=1 [b]=2)
backend_port=$(free_port) backends=() probes=()
placeholders=([/gov/config]=$top/config [/gov/status]=$top/status
    ['port: 8001']="port: ${ports[haproxy]}" ['bind :']='bind 127.0.0.1:'
    ['host b']='host h2' ['drain b']='drain h2' ['promote b']='promote h2'
    ['gov health']='gov status')
run_on() { GOV_STATE=$(state "${numbers[$1]}") bash -ec "$2"; }
job() { exec "$@" >> jobs.log 2>&1 {tap_out}>&- {tap_err}>&-; }

start_nginx() { # NAME DIRECTIVES
	cat > "$1.conf" <<-END
	pid $tmp/$1.pid;
	events {}
	http {
		access_log off;
		$(printf "%s_temp_path $tmp/temp; " client_body fastcgi proxy scgi uwsgi)
		$2
	}
	END
	job nginx -e stderr -c "$tmp/$1.conf" -g 'daemon off;' &
}
start_probe() { # HOST LABELS
	local address=127.0.1.$1:$backend_port
	job gov probe --http "http://$address/" --content "$address $2" "$(host "$1")/status/web/$1" &
	probes[$1]=$!
}
start_backend() {
	start_nginx "backend$1" "server { listen 127.0.1.$1:$backend_port; return 200 '$1\n'; }"
	backends[$1]=$!
	sync_host "$(host "$1")"
	start_probe "$1" "zone=$1"
}
start_reloaders() {
	job gov reload --name haproxy --min-interval 2s --output "$tmp/haproxy.cfg" \
	    --render "gov render $top/config/lb/haproxy.cfg.j2" \
	    "$top/config/lb" "$top/status/web" -- \
	    govfs-reload-service haproxy --socket "$tmp/master" --pid-file "$tmp/haproxy.pid" -- \
	    -f "$tmp/haproxy.cfg" &
	reloaders=($!)
	job gov reload --name upstream --min-interval 2s --output "$tmp/upstream" \
	    --render 'bash upstream.sh' "$top/status/web" -- \
	    govfs-reload-service nginx --pid-file "$tmp/nginx.pid" -- \
	    -e stderr -c "$tmp/nginx.conf" &
	reloaders+=($!)
	await_states ../status/web 'h1:loaded h1:loaded'
}
get() { curl -q --noproxy '*' -sf --max-time 30 "http://127.0.0.1:${ports[$1]}/${2-}"; }
both_reach() { # BACKENDS [N]: as often as in N requests (default: 6)
	local range="[1-${2:-6}]"
	[ "$(get haproxy "$range" | sort | xargs) $(get nginx "$range" | sort | xargs)" = "$1 $1" ]
}
# At most five requests a second for each balancer, for at most 20 minutes.
send_traffic() {
	for _ in {1..6000}; do
		for name in haproxy nginx; do get $name || echo "$name failed: $?"; done >> traffic
		sleep 0.2
	done
}
has_sent() { [ "$(wc -l < traffic)" -ge "$1" ]; }
start_traffic() { : > traffic; send_traffic {tap_out}>&- {tap_err}>&- & traffic=$!; }
more_traffic() { wait_for 10 has_sent $(($(wc -l < traffic) + 20)); }
none_failed() {
	more_traffic
	stop "$traffic"
	is "$(grep failed traffic)" '' "$1: none of $(wc -l < traffic) requests failed"
}
n_up_is() { [ "$(gov services web --up | wc -l)" = "$1" ]; }

for i in 1 2 3; do start_backend $i; done
wait_for 10 n_up_is 3
follow templates.md HAProxy 1
sed -i '/haproxy$/d' "$top/config/lb/haproxy.cfg.j2" # this machine may lack that user
gov render "$top/config/lb/haproxy.cfg.j2" > haproxy.cfg
job haproxy -W -db -f "$tmp/haproxy.cfg" -p "$tmp/haproxy.pid" -S "$tmp/master" &
sed -n '/^cat > .*upstream.sh/,/^END/p' "$GOV_SRC/docs/services.md" | sed '1d;$d' > upstream.sh
bash upstream.sh > upstream
start_nginx nginx "include $tmp/upstream;
    server { listen 127.0.0.1:${ports[nginx]}; location / { proxy_pass http://web; } }"
ok 'both balancers reach all instances' wait_for 10 both_reach '1 1 2 2 3 3'
start_reloaders

# ---- a deployment adds labels ----
start_traffic
weights=('' 0.5 2 3)
for i in 1 2 3; do
	stop "${probes[i]}"
	start_probe $i "weight=${weights[i]} version=1.2.3~rc1 canary owner=\"Team A\"; }"
done
wait_for 10 eval '[ "$(gov services web | grep -c ignored:)" = 3 ]'
loaded ../status
none_failed 'unusual labels'
ok 'both use the weights, rounded up' wait_for 10 both_reach '1 2 2 3 3 3'

# ---- a reboot ----
start_traffic
follow operate.md 'Reboot each host safely' 1
more_traffic
stop "${probes[2]}" && stop "${backends[2]}"
cluster kill 2
more_traffic
nok 'the rebooting host gets no request' grep -qx 2 <(tail -n 20 traffic)
cluster start 2
cluster ready
start_backend 2
wait_for 10 grep -qs zone=2 "$top/status/web/2"
follow operate.md 'Reboot each host safely' 2
loaded ../status
none_failed 'a reboot'
ok 'the host is back in service' wait_for 10 both_reach '1 2 3 3 3' 5

# ---- a lost quorum, while the backends keep running ----
start_traffic
stop "${probes[1]}" # so that no instance remains in the new cluster
for i in 2 3; do cluster kill $i; done
wait_for 10 eval '! quiet gov status'
for pid in "${reloaders[@]}"; do stop "$pid"; done
quiet gov recover --from-this-host --yes
said '*stop the reloaders that watch /gov/status*' 'gov recover announces the expiry of instances'
cluster start 1
wait_for 10 eval 'n_up_is 0 && quiet gov status'
more_traffic
for i in 2 3; do
	stop "${probes[i]}"
	n=$(cluster add observer)
	sync_host "$(host "$n")"
	job gov probe --tcp "127.0.1.$i:$backend_port" "$(host "$n")/status/web/$i" &
done
wait_for 10 n_up_is 2
start_reloaders
none_failed 'a recovery'
ok 'the reloaders follow the new cluster' wait_for 10 both_reach '2 2 2 3 3 3'
reloaders_done
