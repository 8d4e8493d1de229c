#!/usr/bin/env bash
# Rollouts to real nginx and HAProxy with govfs-reload-service.  h2 is the canary, and h3 is not.
# nginx reads the mount, and HAProxy a rendered copy.  Each service has its own working directory.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
# shellcheck source=tests/rules/validators.sh
. "$GOV_SRC/tests/rules/validators.sh"
need_mounts
need curl jq python3 setpriv
make_tmp
for service in nginx haproxy; do
	link_tool "$tmp/tools" $service || skip_all "$service is not installed"
done
PATH=$PATH:/usr/sbin:$tmp/tools/bin
reloaders_up 3
busy=127.0.0.1:$(free_port)

# nginx_conf, haproxy_conf ANSWER [LINE]
nginx_conf() {
	echo "limit_req_zone \$${key:-uri} zone=z:1m rate=9r/s;
	    server { listen unix:socket; return 200 $1; ${2-} }"
}
haproxy_conf() {
	printf '%s\n' 'frontend web' 'mode http' 'timeout client 5s' 'bind unix@socket' \
	    "http-request return status 200 content-type text/plain string $1" "${2-}"
}
run_in() { cd "$tmp/$1" && exec "${@:2}" 2>> log; }
start_nginx() { spawn run_in "nginx$1" nginx -e stderr -p . -c nginx.conf -g 'daemon off;'; }
start_haproxy() { spawn run_in "haproxy$1" haproxy -W -db -f cfg -p pid -S "$tmp/haproxy$1/master"; }
answer() { curl -q -sf --noproxy '*' --unix-socket "$tmp/$1/socket" http://localhost/; }
answers() { [ "$(answer "$1")" = "$2" ]; }
roll() { # SERVICE ARGUMENT...
	"$1_conf" "${@:2}" > "$tmp/new"
	quiet gov rollout "$(on 1 "$1")" "$tmp/new" --rings host=h2,all --wait 1s
}
refused() { # SERVICE MISTAKE LINE MESSAGE
	exits 1 "R10: $1: $2 fails the rollout" roll "$1" bad "$3"
	said "*at ring host=h2*reloader $1*on h2*$4*all hosts have the old*" \
	    'at the canary, with the message of the service'
	omits 'not loaded the old' 0 'the canary loads the old file' cat "$tmp/out"
	is "$(answer "${1}2") $(answer "${1}3")" 'one one' 'and both services serve it'
}
nginx_command=(govfs-reload-service nginx --pid-file pid -- -e stderr -p . -c nginx.conf)
haproxy_command=(govfs-reload-service haproxy --pid-file pid --socket master -- -f cfg)

nginx_conf one > "$(on 1 nginx)"
haproxy_conf one > "$(on 1 haproxy)"
gov sync --all "$(host 1)" > /dev/null
declare -A masters
for i in 2 3; do
	mkdir "$tmp"/{nginx,haproxy}$i
	echo "pid pid; error_log error.log; events {} http { access_log off;
	    $(printf '%s_temp_path temp; ' client_body fastcgi proxy scgi uwsgi)
	    include $(on $i nginx); }" > "$tmp/nginx$i/nginx.conf"
	cp "$(on $i haproxy)" "$tmp/haproxy$i/cfg"
	for service in nginx haproxy; do
		start_$service $i
		masters[$service$i]=$!
		wait_for 5 answers $service$i one
	done
	spawn run_in nginx$i gov reload --name nginx "$(on $i nginx)" -- "${nginx_command[@]}"
	spawn run_in haproxy$i gov reload --name haproxy --render "cat $(on $i haproxy)" \
	    --output cfg "$(on $i haproxy)" -- "${haproxy_command[@]}"
done
spawn python3 -m http.server --bind "${busy%:*}" "${busy#*:}" --directory "$tmp/tools"
wait_for 5 curl -q -sf --noproxy '*' -o /dev/null "$busy"
ok 'nginx is loaded' await_states nginx 'h2:loaded h3:loaded'
ok 'HAProxy is loaded' await_states haproxy 'h2:loaded h3:loaded'

refused nginx 'a typo' 'lisen 80;' 'unknown directive "lisen"'
refused nginx 'a port in use' "listen $busy;" "bind() to $busy failed*already in use"
key=host refused nginx 'a changed limit_req key' '' 'previously it used the "$uri" key'
refused haproxy 'a typo' 'bnid :80' "unknown keyword 'bnid'"
refused haproxy 'a port in use' "bind $busy" 'cannot bind socket*already in use'
refused haproxy 'a socket that passes haproxy -c' 'bind unix@none/socket' 'cannot bind UNIX socket'
omits 'is not loaded' 0 'no mistake has reached h3' cat "$tmp"/{nginx,haproxy}3/log

# Without a rollout, a refused file stays.
count() { matching -c "$1" "$tmp/$2"; }
exceeds() { [ "$(count "${@:2}")" -gt "$1" ]; }
haproxy_conf later 'bind unix@later/socket' | gov put "$(on 1 haproxy)"
wait_for 10 exceeds 2 'is not loaded' haproxy3/log
is "$(count 'Loading failure' haproxy3/log)" 1 'HAProxy is not given a refused file again'
quiet gov sync --loaded "$(on 1 haproxy)" --within 1ms
said '*cannot bind UNIX socket*To try again*' 'the report stays failed, and says how to retry'
mkdir "$tmp"/haproxy{2,3}/later
stop "${masters[haproxy3]}"
start_haproxy 3
ok 'a restart of HAProxy allows another attempt' await_states haproxy 'h2:failed h3:loaded'
haproxy_conf changed 'bind unix@later/socket' | gov put "$(on 1 haproxy)"
ok 'and so does a change' loaded haproxy

command_of() { local -n words=$1_command; (run_in "${1}2" "${words[@]}"); }
haproxy_conf other 'bind unix@other/socket' | gov put "$(on 1 haproxy)"
await_states haproxy 'h2:failed h3:failed'
mkdir "$tmp/haproxy2/other"
command_of haproxy
ok "and another reloader's success" await_states haproxy 'h2:loaded h3:failed'

# One reloader's retries, with its notes, alternate with the successes of another.
before=$(count 'Loading failure' haproxy2/log)
for _ in 1 2 3; do
	haproxy_conf bad 'bind unix@none/socket' > "$tmp/haproxy2/cfg"
	GOV_RELOAD_NOTES=$tmp/notes command_of haproxy
	haproxy_conf good > "$tmp/haproxy2/cfg"
	command_of haproxy
done
is "$(count 'Loading failure' haproxy2/log)" $((before + 2)) 'but only once'

for service in nginx haproxy; do
	ok "$service: a good file is rolled out" roll $service two
	is "$(answer ${service}2) $(answer ${service}3)" 'two two' 'and served at once'
	command_of $service &
	ok "$service: a reload succeeds during another" command_of $service
	ok 'and so does the other' wait $!
	stop "${masters[${service}2]}"
	exits 113 "$service: a stopped service is reported" command_of $service
	exits 1 'R10: and is no canary' roll $service three
done

# This is valid, and passes the master process, but the worker exits and takes the master along.
haproxy_conf four $'global\nchroot none' > "$tmp/haproxy3/cfg"
exits 1 'a worker that cannot start is a failure' quiet env -C "$tmp/haproxy3" "${haproxy_command[@]}"
said '*Cannot chroot*' 'with its message'

# Before 2.5, HAProxy's table has a column before the number of reloads.
cat > "$tmp/old_master.py" <<'END'
import os, socket, sys
server = socket.create_server(sys.argv[1], family=socket.AF_UNIX)
reloads = 0
while True:
    with server.accept()[0] as client:
        command = client.recv(100)
        reloads += command == b'reload\n'
        table = ('#<PID> <type> <relative PID> <reloads> <uptime> <version>\n'
                 f'{os.getpid()} master 0 {reloads} 0d00h01m28s 2.4.24\n'
                 f'# workers\n{100 + reloads} worker 1 0 0d00h00m00s 2.4.24\n')
        client.send((table if b'proc' in command else f'Pid: {100 + reloads}\n').encode())
END
spawn python3 "$tmp/old_master.py" "$tmp/old_master"
wait_for 5 test -S "$tmp/old_master"
ok 'the table of HAProxy 2.4 is understood' \
    govfs-reload-service haproxy --socket "$tmp/old_master" --pid-file "$tmp/none" \
    -- -f "$(on 1 haproxy)"
[ "$tap_failed" = 0 ] || diag "$(tail -n 15 "$tmp"/{nginx,haproxy}2/log)"
reloaders_done
