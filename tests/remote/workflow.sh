# Sets up the workflow of "Deploy from git" for an ordinary user on a runner that has only a
# network.  It deploys through nginx with TLS to three hosts, each of which runs an nginx too.
# GOV_CLIENT_PACKAGE names the package to take gov from; see package.t.
# shellcheck shell=bash disable=SC2016,SC2034,SC2154,SC2317
if [ -z "${GOV_OWN_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
	GOV_OWN_NETWORK=1 exec unshare --net sh -c 'ip link set lo up && exec "$0"' "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/guide.sh"
[ -n "${GOV_OWN_NETWORK:-}" ] || skip_all 'network namespaces are not permitted'
need curl ip jq nginx openssl setfacl setpriv
python3 -c 'import yaml' 2> /dev/null || skip_all 'needs python3-yaml'
reloaders_up 3
for i in 1 2 3; do web[i]=$(cluster web "$i" | cut -d/ -f3); done
cluster ready
cd "$tmp" || exit
app=$(host 1)/config/app
temp_paths=$(printf '%s_temp_path temp; ' client_body fastcgi proxy scgi uwsgi)

# ---- The hosts; h1 is the canary ----
site() { echo "server { listen unix:socket; return 200 $1; ${2-} }"; }
answer() { curl -q -sf --noproxy '*' --unix-socket "$tmp/site$1/socket" http://localhost/; }
answers() { echo "$(answer 1) $(answer 2) $(answer 3)"; }
run_in() { cd "$tmp/$1" && exec "${@:2}" 2>> log; }
mkdir "$app"
site one > "$app/site.conf"
echo old > "$app/obsolete"
chown 5001 "$app/obsolete"
setfattr -n gov.check -v '*.json: json' "$app"
gov sync --all "$app" > /dev/null
for i in 1 2 3; do
	mkdir "site$i"
	ln -s "$(host "$i")/config/app" "site$i/app"
	echo "pid pid; error_log error.log; events {} http { access_log off; $temp_paths
	    include $(host "$i")/config/app/site.conf; }" > "site$i/nginx.conf"
	spawn run_in "site$i" nginx -e stderr -p . -c nginx.conf -g 'daemon off;'
	wait_for 5 answer "$i" > /dev/null
	spawn run_in "site$i" gov reload --name nginx "$(host "$i")/config/app" -- \
	    govfs-reload-service nginx --pid-file pid -- -e stderr -p . -c nginx.conf
done
await_states app 'h1:loaded h2:loaded h3:loaded'
run_on() { GOV_STATE=$(state 1) bash -ec "$2"; }
placeholders=([/gov/config]=$(host 1)/config)
follow changes.md 'Deploy from git'
{ read -r read_token && read -r deploy_token; } < guide.out

# ---- The runner's network, and the proxy, which prefers h3 ----
unshare --net sleep infinity &
runner=$!
has_own_network() { [ "$(readlink "/proc/$runner/ns/net")" != "$(readlink /proc/$$/ns/net)" ]; }
wait_for 5 has_own_network
ip link add proxy type veth peer name eth0 netns "$runner"
ip address add 10.7.8.1/24 dev proxy
ip link set proxy up
nsenter -t "$runner" -n sh -c 'ip address add 10.7.8.2/24 dev eth0 && ip link set eth0 up'
make_certificate proxy 10.7.8.1
mkdir proxy
cat > proxy/nginx.conf << END
daemon off; master_process off; pid pid; events {}
http {
    access_log off; $temp_paths
    upstream govfs { server ${web[3]}; server ${web[2]} backup; server ${web[1]} backup; }
    server {
        listen 10.7.8.1:443 ssl;
        ssl_certificate $tmp/proxy.pem;
        ssl_certificate_key $tmp/proxy.key;
        location /govfs/ { client_max_body_size 8m; proxy_pass http://govfs/; }
    }
    server {
        listen 10.7.8.1:80;
        server_name h1.example.org;
        location / { proxy_pass http://unix:$tmp/site1/socket:/; }
    }
    server {
        listen 10.7.8.1:80 default_server;
        location / { proxy_pass http://unix:$tmp/site2/socket:/; }
    }
}
END
spawn run_in proxy nginx -e stderr -p . -c nginx.conf
wait_for 10 is_listening 443

# ---- The runner ----
if [ -n "${GOV_CLIENT_PACKAGE:-}" ]; then
	dpkg-deb -x "$GOV_CLIENT_PACKAGE" client
else
	install -D "$GOV" client/usr/bin/gov
fi
install -d -o 4242 repo repo/app
guide_blocks changes.md 'Deploy from git' | awk -F '\t' '$1 == "GitHub Actions" { print $4 }' |
    install /dev/stdin repo/check-site
echo 10.7.8.1 {h1,www}.example.org > hosts
guide_section changes.md 'Deploy from git' | sed -n '/^```yaml/,/^```/ { /^```/!p }' > workflow.yaml
if command -v actionlint > /dev/null; then
	ok 'actionlint accepts the workflow' actionlint workflow.yaml
else
	skip 'actionlint is not installed'
fi
tar -C client --transform 's/^usr/govfs-client-0-linux-any/' -cf - usr/bin | gzip -1 > client.tar.gz
install=$(python3 -c 'import yaml; print(yaml.safe_load(open("workflow.yaml"))["env"]["INSTALL"])')
RUNNER_TEMP=$tmp GITHUB_PATH=path ok 'the workflow installs a client archive' \
    bash -eo pipefail -c "${install/'${{ vars.GOV_CLIENT }}'/file://$tmp/client.tar.gz}"
# steps JOB EVENT: the job's named steps as one script
steps() {
	python3 - "$@" <<- 'END'
	import sys, yaml
	for step in yaml.safe_load(open('workflow.yaml'))['jobs'][sys.argv[1]]['steps']:
	    if 'name' in step and sys.argv[2] in step.get('if', sys.argv[2]):
	        script = step['run'].replace('canary,', 'host=h1,')
	        print(f'(cd {step.get("working-directory", ".")}\n{script}\n)')
	END
}
# on_runner TOKEN SCRIPT: without the hosts' directories; the output is in $tmp/job
on_runner() {
	nsenter -t "$runner" -n unshare -m sh -c 'mount -t tmpfs none "$0" &&
	    mount --bind hosts /etc/hosts && exec "$@"' "$DIR" \
	    setpriv --reuid 4242 --regid 4242 --clear-groups env -i -C "$tmp/repo" \
	    PATH="$(cat path):/usr/bin:/bin" GOV_URL=https://10.7.8.1/govfs/ \
	    GOV_CA_FILE="$tmp/proxy.pem" GOV_API_TOKEN="$1" GOV_MESSAGE=sha TARGET=config/app \
	    SOAK_TIME=1s bash -eo pipefail -c "$2" > job 2>&1
}
job() { on_runner "$3" "$(steps "$1" "$2")"; } # JOB EVENT TOKEN
deploy() { job deploy push "$deploy_token" || { diag "$(cat job)"; return 1; }; }
