#!/usr/bin/env bash
# T10: gov services, disabled and lost instances, and gov probe.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl jq python3 setfattr setpriv
patient_up 2
A=$(host 1) B=$(host 2)
GOV_STATE=$(state 1)
export GOV_STATE

show() (set -o pipefail && gov services --json "$1" | jq -r "$2" | paste -sd ' ')
shows() { [ "$(show "$1" "$2" 2> /dev/null)" = "$3" ]; }
consumer() { sync_host "$B" && TREE=$B "$GOV_SRC/examples/instances" "$1" | paste -sd ' '; }
as_user() { setpriv --reuid 4001 --regid 4001 --clear-groups "$@"; }
ask() {
	python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.argv[2].encode() + b"\n")
print(s.makefile().readline())' "$GOV_STATE/control" "$1"
}
expire() { gov ttl "$1" 100ms && wait_for 60 test ! -e "$1"; }
has_level() { gov attr "$A/config" user.x 1 && gov token create level; } > /dev/null 2>&1
wait_for 60 has_level

gov ttl "$A/status" 1h
mkdir "$A/status/web" "$A/status/empty"
echo one > "$A/status/web/a"
sync_host "$B"
echo two > "$B/status/web/b"
sync_host "$A"
is "$(show web '[.name, .host, .state, .content[:3], .heartbeat_age_s < 3600] | join(",")')" \
    "a,h1,up,one,true b,h2,up,two,true" "instances have a host, metadata and a heartbeat age"
like "$(gov services | tr -s ' ')" "*empty 0 0 0 0*web 2 0 0 2*" "services are counted"
exits 1 "an unknown service is an error" gov services wbe

# ---- disabling ----

ok "an instance can be disabled" gov services web --disable a -m 'kernel upgrade'
is "$(gov services web --disable a --json | jq .rev)" 0 "a repetition changes nothing"
is "$(consumer web) $(gov services web --up)" "two b" "T10: consumers skip it"
is "$(getfattr --only-values -n gov.lifetime "$A/status/web/.a.disabled" 2> /dev/null)" forever \
    "the flag does not inherit the TTL"
expire "$A/status/web/a"
like "$(gov services web)" "*not registered; disabled at * by *: kernel upgrade*" \
    "the flag is shown without its instance"
echo one > "$A/status/web/a"
is "$(consumer web)" two "T10: the instance stays disabled when it registers again"
exits 1 "enabling needs write permission" as_user gov services web --enable a
ok "it can be enabled" gov services web --enable a -m 'upgrade done'
is "$(consumer web)" "one two" "and consumers use it again"
like "$(grep services: "$DIR/2/log")" "*/a was disabled by*kernel upgrade*enabled by*upgrade done" \
    "other hosts log both changes"
exits 1 "a misspelled instance is refused" gov services web --disable c
ok "except with --force" gov services web --disable c --force

nacos=nacos/naming/public/G/shop
mkdir -p "$A/$nacos"
echo '{"enabled":false}' > "$A/$nacos/off:1@C"
touch "$A/$nacos/on:1@C"
is "$(show nacos:public/G/shop .state)" "disabled up" "Nacos instances are listed"
gov services nacos:public/G/shop --disable on:1@C
wait_for 60 test -e "$A/$nacos/on:1@C%disabled"
is "$(show nacos:public/G/shop .state)" "disabled disabled" "and their flags are not"
exits 1 "an instance that disabled itself cannot be enabled" \
    gov services nacos:public/G/shop --enable off:1@C

# ---- lost instances ----

expire "$A/status/web/b"
rm "$A/status/web/a"
is "$(show web 'select(.name != "a") | [.name, .state, .host, .cause] | join(",")')" \
    "c,disabled,, b,lost,h2,expired" "an expired instance is shown as lost"
is "$(show web 'select(.name == "a") | .state')" "" "a deregistered one is not"
TREE=$A "$GOV_SRC/examples/register-by-descriptor" job j content true
ok "the exit of a process is a loss" wait_for 60 shows job .cause exited
ok "a lost instance can be disabled" gov services job --disable j

# ---- permissions and pages ----

mkdir -m 700 "$A/status/secret"
touch "$A/status/secret/s"
(umask 077 && echo password > "$A/status/web/private")
expire "$A/status/secret/s"
omits 'secret|password' 0 "users see no private names or content" as_user gov services --all
rmdir "$A/status/secret"
is "$(as_user gov services --all | grep -c secret) $(show secret .state)" "0 lost" \
    "nor the lost instances of a deleted private service"
is "$(ask '{"request":"services","scope":{"paths":["status/job"]}}' | jq -r '.services[].name')" \
    job "a scope limits the list"
request='{"request":"instance","path":"status/web/b","disabled":true,"scope":{"paths":["config"]}}'
is "$(ask "$request" | jq -r .error)" EACCES "and what can be disabled"
pages() {
	local reply after=
	while reply=$(ask '{"request":"services","limit":2'"$1$after}"); do
		jq -r '(.services // .instances)[].path' <<< "$reply"
		after=',"after":'$(jq -e .next <<< "$reply") || break
	done
}
is "$(pages '')" "$(gov services --json | jq -r .path)" "pages of services add up"
is "$(pages ',"instances":true')" "$(gov services -a --json | jq -r .path)" "and of instances"
for bad in '"after":"00"' '"limit":0' '"name":"../config"'; do
	is "$(ask '{"request":"services",'"$bad}" | jq -r .refusal)" invalid "$bad is refused"
done

# ---- gov probe ----

port=$(free_port) db=$A/status/db
exits 1 "a closed port fails" gov probe --once --tcp "127.0.0.1:$port" "$db/down"
mkdir "$tmp/www"
python3 -m http.server -b 127.0.0.1 -d "$tmp/www" "$port" > /dev/null 2>&1 &
ok "an open port passes" wait_for 60 gov probe --once --tcp "127.0.0.1:$port" "$db/tcp"
ok "HTTP 200 passes" gov probe --once --content x --http "http://127.0.0.1:$port/" "$db/http"
exits 1 "HTTP 404 fails" gov probe --once --http "http://127.0.0.1:$port/no" "$db/down"
mkdir -p "$tmp/www/moved"
ok "a redirect to a healthy page passes" \
    gov probe --once --content x --http "http://127.0.0.1:$port/moved" "$db/http"
kill $!
port2=$(free_port)
python3 -c 'import http.server, sys
class Redirects(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(302 if self.path == "/" else 500)
        self.send_header("Location", "/failing"), self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Redirects).serve_forever()' "$port2" \
    2> /dev/null &
wait_for 60 gov probe --once --tcp "127.0.0.1:$port2" "$A/status/other/tcp"
ok "a redirect is not followed" \
    gov probe --once --http "http://127.0.0.1:$port2/" "$A/status/other/a"
exits 1 "except by a command" \
    gov probe --once "$db/down" curl -fsL --noproxy '*' "http://127.0.0.1:$port2/"
kill $!
gov probe --once "$A/status/never/a" false
ok "a service that has never passed is known" gov services never --format addresses
exits 1 "a hung command fails" gov probe --once --timeout 100ms "$db/down" sleep 600
is "$(consumer db)" "x 127.0.0.1:$port" "only healthy targets are registered"
exits 1 "a file that would never expire is refused" gov probe "$A/config/f" true
exits 2 "so is an interval beyond the TTL" gov probe --interval 1h "$db/f" true
exits 1 "and a missing program" gov probe "$db/f" /no/such/program

gov ttl "$A/status/empty" 2s
touch "$tmp/healthy"
gov probe "$A/status/empty/e" test -e "$tmp/healthy" 2> "$tmp/probe" &
ok "a running probe registers its target" wait_for 60 shows empty .state up
rm "$tmp/healthy"
ok "lets it expire when the check fails" wait_for 60 shows empty .state lost
touch "$tmp/healthy"
ok "and registers it again" wait_for 60 shows empty .state up
kill $!
ok "SIGTERM ends the probe" wait $!
done_testing
