#!/usr/bin/env bash
# Follows docs/secrets.md, and "Reload HAProxy" in docs/services.md, under systemd.
# Host a is the voter and the operator's machine, and has no key.  b (the canary) and c run nginx.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need jq
need_container
. "$GOV_SRC/tests/deploy/machines.sh"
exec > "$tmp/output"
page=secrets.md output=/var/lib/nginx/gov
placeholders=(['--wait 1m']='--wait 1s')

like "$(dpkg-deb -f "$package" Recommends)" '* age,*' 'the package recommends age'
for name in a b c; do
	boot $name
	run_on $name 'dpkg -i govfs.deb 2>&1'
done
run_on a "gov init --name a --listen ${addresses[a]}:7440 2>&1"
for name in b c; do
	run_on $name "gov join --name $name $(run_on a 'gov invite --role observer') 2>&1
	    systemctl -q enable --now nginx; echo hello > /var/www/html/index.html"
done
run_on b 'sed -i "s/^\[host\]/&\nlabels = canary/" /etc/govfs/govfs.conf; systemctl reload govfs'
wait_for 9 run_on a 'grep -x canary /gov/nodes/b/labels'

# Every plaintext that must not be found later is listed in $tmp/plaintexts.
issue() { # NAME
	run_on a "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 \
	    -keyout site.key -out site.crt 2> /dev/null; sed -n 3p site.key" >> "$tmp/plaintexts"
}
send_key() { run_on a "cat keys/$2" | run_on "$1" "cat > $2"; } # HOST FILE
serves() { # HOST NAME
	run_on "$1" "curl -ksv -u anna:hunter2 https://127.0.0.1/ 2>&1" > "$tmp/answer" &&
	    grep -q "subject: CN=$2\$" "$tmp/answer" && grep -qx hello "$tmp/answer"
}
all_serve() { wait_for 5 serves b "$1" && wait_for 5 serves c "$1"; }
# job SCRIPT: in the checkout.  The output is in $tmp/job, and is added to $tmp/jobs.
job() {
	run_on a "cd config; $1" 2>&1 | tee -a "$tmp/jobs" > "$tmp/job"
	return "${PIPESTATUS[0]}"
}
loaded() { job "gov sync --loaded ${1:-/gov/config/web} --timeout ${2:-100s}"; }
deploy() { job 'gov rollout --delete /gov/config/web web --rings canary,all --wait 1s'; }
commit() { job 'git add -A; git -c user.name=test -c user.email=test commit -qm change'; }
has_logged() { run_on "$1" "journalctl -q -u 'govfs-reload@*'" | grep "$2" > /dev/null; }
reports() { loaded "${2:-}" 1ms; grep -q "$1" "$tmp/job"; }
reboot_host() { machine "$1" container_stop "$2" && boot "$1"; }
step() { follow "$page" "$@" && cat "$tmp"/guide.{out,err} >> "$tmp/jobs"; }

# ---- Set-up ----
run_on a 'git init -q config; echo "anna:$(openssl passwd -6 hunter2)" | tee htpasswd' \
    > "$tmp/plaintexts"
issue v1
step 'Create a key and a recovery key' 1 a
follow services.md 'Reload nginx' 1 b
step 'Commit a secret' 1 a
commit
# Host c comes from the earlier recipe for nginx.  Its nginx lacks the key that site.conf names.
guide_run c "$(< "$GOV_SRC/tests/operating/nginx_include_recipe.sh")"
for name in b c; do
	send_key $name web.key
	step 'Create a key and a recovery key' 2 $name
	step 'Serve TLS with nginx' 1 $name
done
step 'Serve TLS with nginx' 2 a
run_on b 'rm -r /var/lib/web'
ok 'nginx serves TLS, and its worker reads the password file' all_serve v1
is "$(run_on b 'curl -ks -o /dev/null -w "%{http_code}" -u anna:wrong https://127.0.0.1/')" 401 \
    'which refuses a wrong password'
as_nobody() { run_on b "setpriv --reuid nobody --regid nogroup --clear-groups $1 2>&1"; }
nok 'S1: another user cannot read a secret' as_nobody "cat $output/htpasswd"
ok 'but sees the names' as_nobody "ls $output/tls"
issue v2
step 'Change a secret' 1 a
commit
ok 'a certificate and its key change together' all_serve v2
nok 'nginx never saw half of the pair' has_logged b mismatch

# ---- Bad commits stop at the canary ----
stops_at_canary() { # DESCRIPTION MESSAGE SCRIPT
	job "$3"
	deploy
	like "$?: $(cat "$tmp/job")" '1: *ring canary*on b*' "$1 stops at the canary"
	ok 'whose log says why' wait_for 5 has_logged b "$2"
	nok 'it reaches no other host' has_logged c "$2"
	job 'git checkout -q .; git clean -qfd'
	loaded
	ok 'and both keep serving' all_serve v2
}
issue bad
stops_at_canary 'a mismatched pair' 'mismatch' 'cp ~/site.crt web/tls'
stops_at_canary 'a wrong recipient' 'cannot decrypt' \
    'age -r "$(age-keygen 2> /dev/null | age-keygen -y)" -o web/tls/site.key.age ~/site.key'
echo quoted-secret >> "$tmp/plaintexts"
stops_at_canary 'a secret that nginx quotes' quoted-secret \
    'echo "quoted-secret;" | age -R web.recipients > web/bad.conf.age'
follow $page 'Change a secret' 2 b
ok "the guide's command shows the message" grep -q quoted-secret "$tmp/guide.out"
echo deleted-secret >> "$tmp/plaintexts"
job 'echo deleted-secret | age -R web.recipients > web/extra.age' && deploy
ok 'a new secret arrives' run_on c "grep deleted-secret $output/extra"
job 'rm web/extra.age' && deploy && loaded
nok 'and its deletion removes the plaintext' run_on c 'grep -r deleted-secret /var/lib/nginx'

# nginx's workers open the password file for each request, so only the check may see a bad commit.
wrap_nginx() { # SCRIPT
	printf '#!/bin/sh\n%s\nexec /usr/sbin/nginx "$@"\n' "$1" |
	    run_on c 'cat > /usr/local/sbin/nginx; chmod +x /usr/local/sbin/nginx'
}
wrap_nginx "ls /proc/1/root$output/ >> /run/seen"
job 'cp -r web ~/bad; cd; mv bad/htpasswd.age bad/users.age; sed -i "s/htpasswd/users/" bad/*.conf
    echo "broken;" > bad/broken.conf; gov apply --delete bad /gov/config/web'
wait_for 9 reports 'check failed'
wait_for 9 run_on c 'test "$(grep -c htpasswd /run/seen)" -ge 2'
nok 'a refused commit never goes live, even at its retries' run_on c 'grep users /run/seen'
run_on c 'rm /usr/local/sbin/nginx'
job 'gov apply --delete web /gov/config/web' && loaded

# ---- The upstream recipe is a second reloader of the same nginx ----
run_on a 'mkdir /gov/status/web; gov ttl /gov/status/web 1h; gov sync --all'
follow services.md 'Feed nginx, DNS and Prometheus' 1 b
wait_for 9 reports loaded /gov/status/web
run_on b 'systemctl stop govfs-reload@nginx'
echo upstream-secret >> "$tmp/plaintexts"
run_on b "echo 'upstream-secret;' > $output/bad.conf"
run_on a 'echo 10.0.0.9:80 > /gov/status/web/one'
ok 'it reports a failure' wait_for 9 reports 'is invalid.*journalctl' /gov/status/web
ok 'whose message is in the journal' wait_for 5 \
    run_on b 'journalctl -t govfs-reload-service | grep upstream-secret'
run_on b 'systemctl start govfs-reload@nginx'
ok 'and recovers with the output' loaded /gov/status/web

# ---- Bad days ----
issue v3
job 'gov put /gov/config/web/tls/site.crt < ~/site.crt'
wait_for 9 reports 'status 1'
ok 'nginx can restart while the tree has half of a pair' run_on c 'systemctl restart nginx'
job 'age -R web.recipients ~/site.key > web/tls/site.key.age; cp ~/site.crt web/tls
    gov put /gov/config/web/tls/site.key.age < web/tls/site.key.age'
ok 'and then loads the whole pair' all_serve v3
commit
job 'age -R missing ~/site.key | gov put /gov/config/web/tls/site.key.age'
wait_for 9 reports 'renderer failed'
reboot_host c RTMIN+4
ok 'a host reboots while a secret cannot be decrypted' wait_for 9 serves c v3
job 'gov restore --content-only /gov/config/web/tls/site.key.age'
ok 'a restore repairs that' loaded

# This passes the check, which has its own mount namespace, and hangs in the command.
wrap_nginx '[ /proc/1/ns/mnt -ef /proc/self/ns/mnt ] && exec sleep 600 || exit 0'
job 'echo "broken;" > /gov/config/web/broken.conf'
wait_for 9 run_on c "test -e $output/broken.conf"
machine c container_stop KILL
rm "$site/c/upper/usr/local/sbin/nginx"
boot c
ok 'a host that crashes during a bad reload boots with the accepted files' wait_for 9 serves c v3
job 'rm /gov/config/web/broken.conf'
wait_for 9 run_on c 'gov sync' # its session may have expired, so that `loaded` would not wait for c
loaded

run_on a 'systemctl stop govfs'
run_on c "rm -r $output /var/lib/nginx/.gov.gov"
reboot_host c RTMIN+4
ok 'a host boots without a quorum, and without its output' wait_for 18 serves c v3
run_on a 'systemctl start govfs'
wait_for 18 loaded

# ---- Rotation and recovery ----
rotate='Rotate a key'
run_on a 'cp keys/web.key old.key; age-keygen 2> /dev/null | age-keygen -y >> config/web.recipients'
step "$rotate" 1 a
send_key b new.key && step "$rotate" 2 b
job "$(guide_blocks $page "$rotate" | awk -F '\t' '$2 == 3 { print $4 }' |
    sed 's/cd ~.config//; s/--wait 1m/--wait 1s/')"
like "$?: $(cat "$tmp/job")" '1: *rolling back*on c*' 'a rotation names the host without the key'
finish_rotation() {
	step "$rotate" 3 a
	step "$rotate" 4 a
	for name in b c; do step "$rotate" 5 $name; done
	for name in b c; do run_on $name 'systemctl restart govfs-render@nginx'; done
}
send_key c new.key && step "$rotate" 2 c
finish_rotation
commit
ok 'the hosts decrypt with the new key alone' run_on c \
    'test "$(grep -c AGE-SECRET /etc/govfs/web.key)" = 1 && systemctl is-active govfs-render@nginx'
nok 'the old key opens no current secret' job 'age -d -i ~/old.key /gov/config/web/htpasswd.age'

ok "the recovery key opens them, although a teammate's key came after it in the recipients" \
    job 'age -d -i ~/keys/recovery.key /gov/config/web/htpasswd.age > /dev/null'

run_on a 'gov backup gov.tar 2>&1'
step 'Rehearse recovery' 1 a
run_on a 'rm keys/web.key'
placeholders['-i ~/keys/web.key']='-i ~/keys/recovery.key'
step "$rotate" 1 a
for name in b c; do send_key $name new.key && step "$rotate" 2 $name; done
finish_rotation
ok 'the recovery key replaces a lost key' all_serve v3
step 'Respond to a compromise' 1 a
is "$(xargs < "$tmp/guide.out")" 'web/htpasswd.age web/tls/site.key.age' 'the secrets are listed'
step 'Respond to a compromise' 2 a

# ---- No plaintext has left the web servers ----
job 'gov rollout --status --json; gov sync --loaded --json /gov/config/web; gov backup ~/last.tar'
run_on a 'grep -h AGE-SECRET old.key keys/*' >> "$tmp/plaintexts"
finds() { run_on "$1" "grep -rlaF -D skip -f - $2 || [ \$? = 1 ]" < "$tmp/plaintexts"; }
like "$(finds b /var/lib/nginx)" '*htpasswd*' 'the search finds plaintext where it belongs'
for name in a b c; do
	run_on $name 'journalctl -u govfs > govfs.log'
	is "$(finds $name '/var/lib/govfs govfs.log')" '' "S1: but not in the state or log of $name"
done
is "$(finds a 'gov.tar last.tar config')" '' 'S1: or in a backup or the checkout'
is "$(matching -aF -f "$tmp/plaintexts" "$tmp/jobs")" '' "S1: or in a report or a job's log"
step 'Respond to a compromise' 3 c
is "$(finds c '/var/lib /etc /root')" '' 'a host can give up its secrets'
followed_all $page

# ---- Several files without a key ----
run_on b 'printf "%s\n" "frontend web" "mode http" "timeout client 5s" "bind 127.0.0.1:81" \
    "http-request return content-type text/plain string zero" > /etc/haproxy/haproxy.cfg
    systemctl -q enable --now haproxy'
ok 'the earlier recipe for one file works' \
    guide_run b "$(< "$GOV_SRC/tests/operating/haproxy_file_recipe.sh")"
balancer_serves() { [ "$(run_on b 'curl -s 127.0.0.1:81')" = "$1" ]; }
wait_for 9 loaded /gov/config/lb

# survives_reboot PAGE: HAProxy refuses nginx's port, and would take it if it started first.
survives_reboot() {
	job 'cp /gov/config/lb/haproxy.cfg ~/good.cfg
	    { cat ~/good.cfg; echo "bind :80"; } | gov put /gov/config/lb/haproxy.cfg'
	wait_for 9 reports 'reload failed' /gov/config/lb
	reboot_host b RTMIN+4
	ok 'after a reboot, HAProxy starts with the accepted version' wait_for 9 balancer_serves "$1"
	ok 'and nginx has its port' wait_for 9 run_on b 'curl -s 127.0.0.1 | grep hello'
	ok 'the refused version is tried again' wait_for 9 run_on b "journalctl -q \
	    _SYSTEMD_INVOCATION_ID=\$(systemctl show -P InvocationID govfs-reload@haproxy) |
	    grep 'cannot bind'"
	job 'gov put /gov/config/lb/haproxy.cfg < ~/good.cfg'
	wait_for 9 loaded /gov/config/lb
}
survives_reboot zero

job 'mkdir lb; echo one > lb/one.txt; (umask 077; echo key > lb/site.pem)
    printf "%s\n" global "default-path config" "frontend web" "mode http" "timeout client 5s" \
        "bind 127.0.0.1:81" "http-request return content-type text/plain file one.txt" \
        > lb/haproxy.cfg
    gov apply lb /gov/config/lb; gov sync --all'
follow services.md 'Reload HAProxy' 1 b
ok 'after the move to a directory, HAProxy starts with its page' wait_for 9 balancer_serves one
ok 'a private file is copied' run_on b 'test -s /var/lib/lb/gov/site.pem'
nok 'but not published' as_nobody 'cat /var/lib/lb/gov/site.pem'
survives_reboot one
job 'rm lb/one.txt; echo two > lb/two.txt; sed -i s/one.txt/two.txt/ lb/haproxy.cfg
    gov apply --delete lb /gov/config/lb'
ok 'and follows a commit that renames it' wait_for 9 balancer_serves two
job 'mv lb/two.txt lb/three.txt; gov apply --delete lb /gov/config/lb'
ok "a refused commit is reported with HAProxy's message" wait_for 9 reports two.txt /gov/config/lb
ok 'and HAProxy can still restart' run_on b 'systemctl restart haproxy'
ok 'with the old page' wait_for 9 balancer_serves two
exec >&"$tap_out"
done_testing
