#!/usr/bin/env bash
# "Reload nginx" of docs/services.md under systemd, after the earlier recipe and on bad days.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
. "$GOV_SRC/tests/guide.sh"
need_container
container_boot
exec > "$tmp/output"

run_on() { inside "$2"; }
serves() { wait_for 9 inside "curl -s 127.0.0.1:8000 | grep -x $1"; }
commit() { inside 'gov put /gov/config/web/site.conf' <<< "server { $1 8000; return 200 $2; }"; }
reports() {
	wait_for 9 inside "gov sync --loaded --timeout 1ms /gov/config/web 2>&1 | grep '$1'"
}

inside 'dpkg -i /govfs.deb 2>&1; gov init --name a 2>&1; systemctl -q enable --now nginx 2>&1'
guide_run a "$(< "$GOV_SRC/tests/operating/nginx_include_recipe.sh")"
commit listen old
ok 'the earlier recipe works' serves old
follow services.md 'Reload nginx' 1
follow services.md 'Reload nginx' 2
ok 'the new recipe replaces it' serves hello

inside '(umask 077; echo secret > /gov/config/web/key)'
ok "root can read a key's copy" wait_for 9 inside 'grep -q secret /var/lib/web/conf/key'
nok "S1: other users cannot read a key's copy" \
    inside 'setpriv --reuid www-data --regid www-data --clear-groups cat /var/lib/web/conf/key 2>&1'

inside 'gov sync --loaded --timeout 1m /gov/config/web; systemctl stop govfs'
ok 'nginx reloads while govfs is stopped' inside 'govfs-reload-service nginx'
ok 'and keeps its site' serves hello
inside 'systemctl restart nginx'
ok 'also after a restart' serves hello
inside 'systemctl start govfs'

commit lisen typo
ok 'a typo is reported' reports 'unknown directive'
container_stop RTMIN+4
container_boot
ok 'a reboot keeps the accepted files' serves hello
inside 'systemctl stop govfs-reload@nginx; systemctl stop nginx
    systemctl start nginx; systemctl start govfs-reload@nginx'
ok "so does a stop in the guide's order" serves hello
commit listen repaired
ok 'the next commit is loaded' serves repaired
exec >&"$tap_out"
done_testing
