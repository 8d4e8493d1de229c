#!/usr/bin/env bash
# Follows docs/templates.md with the installed package, under systemd.  Host a is the voter and the
# backend.  b, the canary, has followed "Reload nginx" first, and c is clean.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need_container
. "$GOV_SRC/tests/deploy/machines.sh"
exec > "$tmp/output"
page=templates.md
placeholders=(['--wait 1m']='--wait 1s')

job() { run_on a "$1" > "$tmp/job" 2>&1; }
loaded() { job "gov sync --loaded /gov/config/$1 --timeout ${2:-100s}"; }
both_report() { loaded "$1" 1ms; [ "$(grep -c "$2" "$tmp/job")" -ge 2 ]; }
serves() { [ "$(run_on "$1" "curl -s 127.0.0.1:$2")" = "$3" ]; } # HOST PORT TEXT
both_serve() { wait_for 18 serves b "$@" && wait_for 18 serves c "$@"; }
register() { job "echo 10.0.0.1:$1 > /gov/status/web/a"; }
set_ports() {
	job "cd /gov/config; echo 'port: $1' > lb/site.yaml; echo $2 > billing/port"
}

for name in a b c; do
	boot $name
	run_on $name 'dpkg -i govfs.deb 2>&1'
done
run_on a "gov init --name a --listen ${addresses[a]}:7440 2>&1"
run_on a 'sed -i "s/^\[host\]/&\nweb = 7441/" /etc/govfs/govfs.conf; systemctl reload govfs
    cat > /etc/nginx/conf.d/backend.conf; systemctl start nginx' <<'END'
server { listen 8080; return 200 one$http_authorization; }
server { listen 8081; return 200 two; }
END
for name in b c; do
	# systemd holds port 9000, so the services refuse a valid file that uses it.
	run_on $name "gov join --name $name $(run_on a 'gov invite --role observer') 2>&1
	    cd /etc/systemd/system
	    printf '[Socket]\nListenStream=0.0.0.0:9000\n[Install]\nWantedBy=sockets.target' > busy.socket
	    printf '[Service]\nExecStart=/bin/true' > busy.service
	    systemctl -q enable --now busy.socket nginx haproxy"
done
run_on b 'sed -i "s/^\[host\]/&\nlabels = canary/" /etc/govfs/govfs.conf; systemctl reload govfs'
wait_for 9 job 'grep -x canary /gov/nodes/b/labels'
job 'mkdir /gov/status/web; gov ttl /gov/status/web 2h; gov sync --all'
register 8080

follow services.md 'Reload nginx' 1 b
job "echo 'server { listen 8000; return 200 old; }' > /gov/config/web/site.conf"

# ---- HAProxy ----
follow $page HAProxy 1 a
for name in b c; do
	follow services.md 'Reload HAProxy' 1 $name
	follow $page HAProxy 2 $name
done
ok 'HAProxy reaches the instance' both_serve 8001 one
follow $page HAProxy 3 a
job "cd /gov/status/web; echo nowhere.invalid:80 > name; echo '10.0.0.1:80; }' > injection"
register 8081
ok 'HAProxy follows a change, despite bad registrations' both_serve 8001 two
job 'rm /gov/status/web/*'
ok 'both load an empty service' job 'gov sync --loaded /gov/status/web --timeout 100s'
register 8080
nok 'the validator rejects a syntax error' job 'echo "{% if %}" | gov put /gov/config/lb/haproxy.cfg.j2'

# ---- CI and rollouts ----
follow $page 'Check a template in CI' 1 a
placeholders['gov render --from']="GOV_URL=http://127.0.0.1:7441 gov render --api-token-file token --from"
tail -n 1 "$tmp/guide.out" | job 'umask 077; cat > token'
job 'cp -r /gov/config/lb lb; echo "# previewed" >> lb/haproxy.cfg.j2'
follow $page 'Check a template in CI' 2 a
ok 'the preview has the checkout and the instances' \
    job 'grep previewed haproxy.cfg && grep 10.0.0.1:8080 haproxy.cfg'
stops_at_canary() { # LINE MESSAGE
	job "rm -rf bad; cp -r lb bad; echo '$1' >> bad/haproxy.cfg.j2
	    gov rollout --delete /gov/config/lb bad --rings canary,all --wait 1s"
	like "$?: $(cat "$tmp/job")" "1: *on b*$2*" "the canary stops a template with $1"
	omits "$2" 0 'which reaches no other host' run_on c 'journalctl -u govfs-reload@haproxy'
	loaded lb
	ok 'and both keep serving' both_serve 8001 one
}
stops_at_canary '{{ read("absent") }}' 'absent: No such file'
stops_at_canary '  misspelled' 'unknown keyword'
follow $page 'Roll out a template' 1 a
ok 'a good template reaches the last ring' run_on c 'grep previewed /var/lib/lb/gov/haproxy.cfg'

# ---- A secret ----
job 'echo hunter2 > password'
encoded=$(printf shop:hunter2 | base64)
follow $page 'A secret' 1 a
for name in b c; do
	run_on a 'cat billing.key' | run_on $name 'cat > billing.key'
	follow $page 'A secret' 2 $name
done
ok 'nginx sends the password' both_serve 8003 "oneBasic $encoded"
ok "and keeps the other recipe's site" wait_for 9 serves b 8000 old
nok 'S1: another user cannot read the output' \
    run_on b 'setpriv --reuid nobody cat /var/lib/billing/gov/site.conf 2>&1'
job 'cd /gov/config/billing; cp site.conf.j2 ~; echo "{{ fail(secret(\"password.age\")) }}" >> site.conf.j2'
wait_for 18 both_report billing 'renderer failed'
nok 'S1: an error that quotes it is not reported' grep hunter2 "$tmp/job"
job 'gov put /gov/config/billing/site.conf.j2 < site.conf.j2'
followed_all $page

# ---- Refused commits, and a reboot during which an input changes ----
set_ports 9000 9000
for directory in lb billing; do
	ok "$directory: a port in use is reported" wait_for 18 both_report $directory 'command failed'
done
for name in b c; do machine $name container_stop RTMIN+4; done
register 8081
for name in b c; do boot $name; done
ok 'HAProxy boots with the accepted output' both_serve 8001 one
ok 'so does nginx, with its secret' both_serve 8003 "oneBasic $encoded"
set_ports 8011 8013
ok 'a correction reaches HAProxy' both_serve 8011 two
ok 'and the site with the secret' both_serve 8013 "oneBasic $encoded"
exec >&"$tap_out"
done_testing
