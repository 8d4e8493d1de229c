#!/usr/bin/env bash
# gov reload, gov sync --loaded and gov services --format on one host.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setpriv
reloaders_up 1
A=$(host 1) app=$(on 1 app)
mkdir "$app" "$A/status/web"
gov ttl "$A/status/web" 1h
echo one > "$app/f"

refused() { exits "$1" "refused: $2" quiet timeout 60 gov reload "${@:3}"; }
refused 2 'no name' "$app" -- true
refused 2 'a name with a slash' --name a/b "$app" -- true
refused 2 'no --' --name a "$app" true
refused 2 'no command' --name a "$app" --
refused 2 'no path' --name a -- true
refused 2 '--render alone' --name a --render true "$app" -- true
refused 2 'a watched output' --name a --render true --output "$app/out" "$app" -- true
refused 2 'a directory as output' --name a --render true --output "$tmp" "$app" -- true
refused 1 'a missing path' --name a "$app/none" -- true
exits 1 'no reloader is not success' quiet gov sync --loaded "$app" --within 1ms
said '*no reloader*' 'and the message says so'

# The service.  It waits while $tmp/hold exists, and fails while $tmp/down exists.
cat > "$tmp/service" <<END
cat $tmp/rendered >> $tmp/loads
while [ -e $tmp/hold ]; do sleep 0.05; done
[ ! -e $tmp/down ]
END
install -m 640 -g 5000 /dev/null "$tmp/rendered"
start() {
	spawn gov reload --name app --render "cat $app/f" --output "$tmp/rendered" \
	    --check '! grep bad "$GOV_CANDIDATE"' "$app" "$A/status/web" -- sh "$tmp/service"
	pid=$!
}
echo 10.0.0.1:80 > "$A/status/web/a"
start
ok 'it loads at start' loaded app/f
is "$(stat -c '%a %g' "$tmp/rendered")" '640 5000' 'S1: the output keeps its permissions'
refused 1 'a name that is in use' --name app "$app" -- true
echo 10.0.0.1:80 > "$A/status/web/a"
touch "$app/f"
chmod 664 "$app/f"
loaded app
is "$(cat "$tmp/loads")" one 'T6: a heartbeat or new attributes cause no reload'

touch "$tmp/hold"
echo two > "$app/f"
wait_for 5 grep -q two "$tmp/loads"
is "$(states app)" h1:pending 'R9: a running command has not loaded anything yet'
for i in {1..20}; do echo "$i" > "$app/f"; done
echo '$(exit 1)' > "$app/f"
rm "$tmp/hold"
loaded app
is "$(xargs < "$tmp/loads")" 'one two $(exit 1)' 'changes during a reload cause one more reload'

echo good > "$app/f"
chgrp 5000 "$app/f"
loaded app
echo 'bad hunter2' > "$app/f"
ok 'a failed check is reported' await_states app h1:failed
ok 'and leaves the output alone' holds "$tmp/rendered" good
writer() { as_user 5001 5000 gov sync --loaded "$app/f" --within 1ms; }
exits 1 'R9: a failure is not success' quiet writer
said '*app*on h1*check failed*bad hunter2*' 'a writer sees the host and the message'
install -m 600 /dev/null "$app/key"
await_states app h1:failed
omits hunter2 1 'S1: but not if any watched file is private' writer
kill -STOP $pid
rm "$app/key"
omits hunter2 1 'S1: nor after that file was deleted' \
    as_user 5001 5000 gov sync --loaded "$app" --within 1ms --json
rm "$app/f"
quiet gov forget "$app/f"
omits hunter2 1 'S4: gov forget erases the message' gov sync --loaded "$app" --within 1ms --json
kill -CONT $pid
ok 'a failed renderer is reported' await_states app h1:failed
ok 'and leaves the output alone' holds "$tmp/rendered" good

touch "$tmp/down"
echo three > "$app/f"
ok 'a failed command is reported' await_states app h1:failed
ok 'and the last good output is put back' wait_for 5 holds "$tmp/rendered" good
gov freeze -m test "$A" > /dev/null
rm "$tmp/down"
ok 'it is retried, and reports during a freeze' loaded app
gov thaw "$A" > /dev/null

stop -KILL $pid
ok 'R9: a killed reloader is dead' await_states app h1:dead
nok 'another user cannot remove it' \
    quiet as_user 5001 5000 gov reload --name app --forget --mount "$A"
ok 'its own user can' gov reload --name app --forget --mount "$A"
start
loaded app
stop $pid
ok 'a stopped reloader withdraws its report' await_states app ''

mkdir "$A"/config/{v1,v2,shared}
echo v1 > "$(on 1 v1/f)"
echo v2 > "$(on 1 shared/f)"
ln -s ../shared/f "$(on 1 v2/f)"
ln -s v1 "$(on 1 current)"
install -o 5001 /dev/null "$tmp/copy"
cp "$GOV_SRC/examples/reload-on-change" "$tmp/bin"
spawn become 5001 5000 reload-on-change "$(on 1 current/f)" true "cat $(on 1 current/f) > $tmp/copy"
ok 'reload-on-change works for a user who can only read' loaded current/f
ln -sfn v2 "$(on 1 current)"
loaded current/f
ok 'it follows a link that is switched' holds "$tmp/copy" v2
echo v3 > "$(on 1 shared/f)"
loaded shared
ok 'and the target of a link' holds "$tmp/copy" v3

# wrap PATH COPY: COPY is passed in the environment, so that the arguments can be identical.
wrap() { spawn env COPY="$tmp/$2" "$tmp/bin/reload-on-change" "$1" true "cat $1 > \$COPY"; }
copied() { cmp -s "$1" "$tmp/$2"; }
echo start > "$tmp/local"
wrap "$app/f" first
pid=$!
loaded app
for path in "$tmp/local" "$A/.gov/version" "$app/f"; do
	wrap "$path" other
	wait_for 5 copied "$path" other
	echo "$path" | tee "$tmp/local" > "$app/f"
	ok "a second reload-on-change follows ${path#"$tmp"/}" wait_for 5 copied "$path" other
	stop $!
done
stop -KILL $pid
ok 'killing reload-on-change kills its reloader' await_states app h1:dead
wrap "$app/f" first
loaded app
stop $!
is "$(states app)" '' 'stopping it withdraws the report'
exits 1 'it refuses a missing path' quiet timeout 60 "$tmp/bin/reload-on-change" "$app/none" : :

spawn gov reload --name slow --timeout 100ms "$app" -- sleep 600
ok 'a command that hangs fails' await_states app h1:failed
stop $!

i=10
for content in '[2001:db8::1]:80' db.internal:5432 10.0.0.1:81 10.0.0.1:80 10.0.0.9:80 '' up \
    '10.0.0.2:80; evil' $'evil\n10.0.0.2:80' 10.0.0.256:80 10.0.0.2:{0,65536,+1,} unix:80 :80 \
    '[x]:80' '[:80' 'a b:80' a..b:80; do
	i=$((i + 1))
	echo "$content" > "$A/status/web/b$i"
done
gov services web --disable b15 --mount "$A"
format() { gov services web --mount "$A" --format "$1" 2> "$tmp/out"; }
is "$(format addresses | xargs)" '10.0.0.1:80 [2001:db8::1]:80 db.internal:5432 10.0.0.1:81' \
    'addresses: the valid and enabled ones, once each, by instance name'
is "$(grep -c skipped "$tmp/out")" 15 'each invalid instance gets a warning'
is "$(format hosts)" $'10.0.0.1 web\n2001:db8::1 web' 'hosts: IP addresses only'
is "$(format prometheus | jq -r '.[0].targets[]')" "$(format addresses)" 'prometheus: the same'
printf '\xef\xbb\xbf10.0.0.4:80\r\n' > "$A/status/web/c"
is "$(format addresses | tail -n 1)" 10.0.0.4:80 'a byte order mark and CRLF are ignored'
printf '\n 10.0.0.5:80 \t\n  \n' > "$A/status/web/c"
is "$(format addresses | tail -n 1)" 10.0.0.5:80 'white space around the address is ignored'
echo db.internal.:80 > "$A/status/web/c"
is "$(format addresses | tail -n 1)" db.internal.:80 'a host name may end with a dot'
install -D -m 644 /dev/stdin "$A/nacos/naming/public/G/api/10.0.0.3:80@DEFAULT" <<< '{}'
is "$(gov services nacos:public/G/api --mount "$A" --format hosts)" '10.0.0.3 api' \
    'a Nacos instance has its address in its name'
exits 2 'an unknown format is refused' format yaml
reloaders_done
